// Which commands of the manual run in which order, and which cannot run in a test.
import type { OwnStep, PageStep, Session } from './session.ts';

/** The pages whose `console` blocks have tests of their own, `command-readme` and `recovery-page`. */
export const pagesWithOwnTests = ['command-line.md', 'getting-started.md', 'recovery.md'];

/** By their beginning, the commands that no session runs, with the reason. */
export const notRun: Readonly<Record<string, string>> = {
  'npm start': 'It builds the checkout. The test npm-start runs it.',
  'npm test': 'It runs this test.',
  'cd packages/raft && npm test': 'It runs tests of the checkout.',
  'kubectl create secret': 'It needs Kubernetes. The run soak:helm makes the same secret.',
  'helm install': 'It needs Kubernetes. The run soak:helm installs the chart.',
  'npx nx affected': 'It runs tests of the checkout.',
  'npm run build': 'It changes the checkout. Every run of the tests begins with it.',
  'npm run format': 'It changes the checkout.',
  'npm run docs': 'It builds the checkout, and serves until it is stopped. The site has tests of its own.',
  'npm run release-check': 'It runs this test, and takes hours.',
  'npm run chaos --': 'It builds the checkout and takes minutes. The test chaos covers its command line.',
  'npm run bench --': 'It builds the checkout and takes minutes. The benchmarks have tests of their own.',
  'npm init': 'It only makes the project into which the package is installed.',
  'npm config': 'It belongs to the installation from a repository, which `npm run test:install` makes.',
  'npm ci': 'It belongs to the installation from a repository, and needs a registry.',
  'npm install': 'It needs a registry. The setup of these tests installs the package from its tarball.',
  'export PATH=': 'The shell of each session begins with this path.',
  'npm pack': 'The setup of these tests runs it.',
  'node hello.mjs': 'The test readme-examples runs this program.',
  'node replica.mjs': 'Its ports are fixed. The tests growing and closing start three replicas by the same calls.',
  'node --watch': 'It names an option of Node.',
  'npx flotilla-discovery playground': 'Its ports are fixed.',
  'ssh ': 'It needs another machine.',
  'systemctl ': 'It needs systemd, and root.',
  'docker ': 'It needs Docker.',
  'kubectl ': 'It needs Kubernetes.',
  'kubeadm ': 'It needs Kubernetes.',
  'TEST_ASSET_ETCD=': 'It needs the sources of a controller, and an API server.',
};

const ready = /the node is ready|ready to serve client requests/;
/** A founding member is ready only once the others run. */
const begun = /\S/;
const stop: OwnStep = { own: 'stop' };
const storeAt = (address: string) =>
  `$(flotilla status --json | pick 'it.stores.find((store) => store.address === "${address}").id')`;
const followerOf = (region: string) =>
  `$(flotilla region show ${region} --json | pick 'it.peers.find((peer) => peer.id !== it.leader.id).storeId')`;
const isWell: OwnStep = { own: 'flotilla status --json | pick it.problems.length', prints: /^0$/, isRepeated: true };

/** The manual's bucket is a directory here. */
const inDirectory = { fill: { 's3://bucket/shop': '$PWD/archive' } };

function from(page: string, start = '', typing: Omit<PageStep, 'page' | 'start'> = {}): PageStep {
  return { page, start, ...typing };
}

/** As `from`, for the next command alone. */
function next(page: string, start: string, typing: Omit<PageStep, 'page' | 'start'> = {}): PageStep {
  return from(page, start, { ...typing, only: 1 });
}

/** Runs a module that has `connect` and `open`. */
function program(source: string, prints = /^$/): OwnStep {
  return { own: `node --input-type=module -e "import { connect, open } from 'flotilla'; ${source}"`, prints };
}

const oneNode: Session = {
  name: 'one node, and its directory',
  needs: [],
  steps: [
    next('tour.md', 'npx flotilla-node', { serves: ready }),
    next('tour.md', 'npx flotilla put'),
    next('tour.md', 'npx flotilla get', { prints: 'as shown' }),
    next('tour.md', 'printf', { prints: /^the columns are read as name:text,price:number .*\nloaded 2 records/ }),
    next('tour.md', 'npx flotilla scan', { prints: /^mast\t{"name":"mast","price":900}\noar\t.*\nrope\t/ }),
    next('tour.md', 'npx flotilla put hello'),
    next('tour.md', 'npx flotilla lock', { prints: 'as shown' }),
    from('tour.md', 'npx flotilla config set', { prints: 'as shown' }),
    next('tour.md', 'npx flotilla config history', { prints: /ada.*\n.*bob/ }),
    from('command-line.md', 'flotilla put'),
    from('getting-started.md', 'flotilla put'),
    from('getting-started.md', 'flotilla --scheduler', { fill: { $nodes: '127.0.0.1:7410' } }),
    from('network.md', 'flotilla --scheduler'),
    { own: `flotilla put ada '{"email":"ada@example.org","team":"red"}' --in users` },
    { own: 'flotilla index create byTeam --on team --in users' },
    from('indexes.md'),
    program(
      `const db = await connect('127.0.0.1:7410'); const done = async () => {};
      await db.migrate({ 1: done, 2: done, 3: async () => { throw new Error('unfit'); } }).catch((error) => console.log(error.message)); await db.close();`,
      /unfit/,
    ),
    from('migrations.md'),
    { own: `flotilla put 1042 '{"ship":"Endurance"}' --in orders` },
    program(
      `const db = await connect('127.0.0.1:7410'); const mails = db.queue('mails'); await mails.add('hello', { id: 'ID' });
      await new Promise((done) => mails.work(() => { done(); throw new Error('bounced'); }, { attempts: 1 })); await db.close();`,
      /^/,
    ),
    next('queues.md', 'flotilla queue jobs', { prints: /bounced/, isRepeated: true }),
    from('queues.md', 'flotilla queue'),
    next('backup.md', 'npx flotilla archive start', inDirectory),
    next('backup.md', 'npx flotilla archive status', { prints: /full backup of/, isRepeated: true }),
    next('backup.md', 'npx flotilla archive stop'),
    next('backup.md', 'npx flotilla archive list', { ...inDirectory, prints: /^restorable/ }),
    next('backup.md', 'npx flotilla archive verify', { ...inDirectory, prints: /the archive is whole/ }),
    from('backup.md', 'npx flotilla restore s3:', { fill: { ...inDirectory.fill, '20m': '0s' } }),
    { own: 'flotilla get 1042 --in orders-earlier', prints: /Endurance/ },
    next('backup.md', 'npx flotilla --scheduler new-db1:7410 restore s3:', {
      fill: { ...inDirectory.fill, '--scheduler new-db1:7410 restore': 'restore --check' },
    }),
    ...['get', 'scan', 'export'].map((name) => from('undo.md', `npx flotilla ${name}`, { fill: { '5m': '0s' } })),
    from('undo.md', 'npx flotilla load'),
    from('undo.md', 'npx flotilla scheduler'),
    from('sizing.md', 'flotilla store set', {
      fill: { 'set 3': `set $(flotilla status --json | pick 'it.stores[0].id')` },
    }),
    from('sizing.md', 'flotilla scheduler set leaderPreference'),
    { own: 'flotilla backup sunday.backup' },
    from('undo.md', 'npx flotilla restore', { fill: { 'orders-before': 'orders-sunday' } }),
    { own: 'flotilla get 1042 --in orders-sunday', prints: /Endurance/ },
    next('backup.md', 'npx flotilla backup'),
    next('erasure.md', 'npx flotilla purge', { prints: /purged 1 store/ }),
    stop,
    { own: 'mv monday.backup cluster.backup' },
    from('backup.md', 'npx flotilla --data-dir'),
    from('damage.md'),
    { own: 'rm -r data' },
    program(`const db = await open('./data'); await db.queue('mails').add('hello'); await db.close();`),
    from('command-line.md', 'npx flotilla --data-dir'),
    next('erasure.md', 'npx flotilla purge', { prints: /purged 1 store/ }),
    { own: 'rm -r data' },
    from('getting-started.md', 'flotilla-node', { serves: ready }),
    from('backup.md', '', { fill: { 'new-db1': '127.0.0.1' } }),
    { own: 'flotilla get hello', prints: /^world$/ },
    stop,
    from('console.md', 'flotilla-node', { serves: ready }),
    {
      own: `echo "import { connect } from 'flotilla'; const db = await connect('127.0.0.1:7410'); console.log(await db.get('hello')); await db.close();" > program.mjs`,
    },
    from('database.md', 'npx esbuild'),
    { own: 'node --no-warnings out/program.js', prints: /^world$/ },
  ],
};

const playground: Session = {
  name: 'the playground',
  needs: [],
  steps: [
    next('tour.md', 'npx flotilla playground', { serves: /node-3 .* pid \d+/ }),
    { own: `pid=$(sed -n 's/^ *node-1 .* pid //p' server.log)` },
    isWell,
    next('tour.md', 'npx flotilla status', { prints: /3 stores, 3 regions/ }),
    next('tour.md', 'npx flotilla scheduler members', { prints: /leader/ }),
    next('tour.md', 'kill', { fill: { '19388': '$pid' } }),
    next('tour.md', 'export'),
    next('tour.md', 'npx flotilla put'),
    next('tour.md', 'npx flotilla scheduler members', { prints: /leader/ }),
    next('tour.md', 'env -u', { serves: ready }),
    next('tour.md', 'npx flotilla store remove', {
      fill: { '10': storeAt('127.0.0.1:7430') },
      prints: /removed for good/,
    }),
    next('tour.md', 'npx flotilla region list'),
    next('tour.md', 'npx flotilla scheduler members'),
    // The store that is to lead below must not lead by then.
    { own: 'flotilla scheduler pause balance-leader' },
    isWell,
    // The ids of the first regions depend on the order of the first splits.
    { own: 'region=$(flotilla region show --key h --json | pick it.id)' },
    next('tour.md', 'npx flotilla region split', { fill: { ' 6 ': ' $region ' }, prints: /split at h, p/ }),
    next('tour.md', 'npx flotilla region transfer-leader', {
      fill: { '6 11': `$region ${followerOf('$region')}` },
      prints: /hand leadership/,
    }),
    next('tour.md', 'npx flotilla region hash', { prints: /5 of 5 regions have equal replicas/ }),
    { own: 'stop; unset FLOTILLA_SCHEDULER' },
    from('tour.md', 'npx flotilla-node', { serves: ready }),
  ],
};

const certificates: Session = {
  name: 'certificates and permissions',
  needs: ['openssl', 'jq'],
  steps: [
    next('security.md', 'flotilla cert init'),
    next('security.md', 'flotilla cert node'),
    next('security.md', 'flotilla-node', { serves: ready }),
    next('security.md', 'flotilla --certs ./certs status'),
    next('security.md', 'export'),
    { own: 'mkdir node-only && cp certs/ca.crt certs/node.* node-only' },
    next('security.md', 'flotilla --certs DIR --user node', { fill: { DIR: './node-only' } }),
    from('security.md', 'flotilla cert'),
    next('security.md', 'openssl x509', { fill: { 'ca.crt': 'certs/ca.crt' }, prints: /BEGIN CERTIFICATE/ }),
    from('security.md', 'openssl', {
      fill: { openssl: 'cd certs && openssl', 'root.p12': 'root.p12 -passout pass: && cd ..' },
    }),
    from('security.md'),
    from('collections.md', 'flotilla role'),
    { own: `flotilla --certs ./for-alice put 1042 '{}' --in orders`, isRepeated: true },
    from('machines.md', 'flotilla role'),
    from('queues.md', 'flotilla role'),
    {
      ...program(
        `const db = await connect('db1:7410', { certs: './for-alice' }); const mails = db.queue('mails'); await mails.add('hello');
        console.log(await new Promise((done) => mails.work((job) => done(job.value)))); await db.close();`,
      ),
      prints: /^hello$/,
    },
    { own: 'stop; unset FLOTILLA_SCHEDULER' },
    from('network.md', 'flotilla cert', { fill: { '--host': '--to ./for-db1 --host' } }),
    {
      own: 'mkdir -p etc/flotilla && cp -r for-db1 etc/flotilla/certs && flotilla cert node --host db3 --to ./for-db3',
    },
    next('production.md', 'flotilla-node', { serves: begun }),
    ...[2, 3].map((n) => ({
      own: `flotilla-node --data-dir node-${n} --certs for-db${n} --listen db${n}:7410 --http db${n}:7411 --join db1:7410,db2:7410,db3:7410`,
      serves: begun,
    })),
    next('production.md', 'export'),
    isWell,
    from('production.md', 'for host', {
      fill: { 'ssh "$host" systemctl restart flotilla-node': 'echo restarted' },
      prints: /(restarted[\s\S]*){3}/,
    }),
    // Ids have gaps after a lost answer or a change of the scheduler's leader, so there may be no store 1.
    from('production.md', 'flotilla store set', { fill: { 'set 1': `set ${storeAt('db1:7410')}` } }),
  ],
};

const etcdAt = (name: string, client: number) =>
  `flotilla-etcd --name ${name} --listen-client-urls http://127.0.0.1:${client} --listen-peer-urls http://127.0.0.1:${client + 1}`;
const members = 'a=http://127.0.0.1:2380,b=http://127.0.0.1:2382';

const etcd: Session = {
  name: "etcd's clients and members",
  needs: ['etcd', 'etcdctl'],
  steps: [
    {
      own: 'etcd --listen-client-urls http://127.0.0.1:2379 --advertise-client-urls http://127.0.0.1:2379 --listen-peer-urls http://127.0.0.1:2380',
      serves: ready,
    },
    { own: 'etcdctl put /config/a kept && etcdctl put /events/a gone' },
    next('etcd.md', 'etcdctl snapshot save'),
    stop,
    next('etcd.md', 'npx flotilla-node', { serves: ready }),
    next('etcd.md', 'etcdctl get', { prints: /kept/ }),
    from('coordination.md', 'etcdctl get'),
    from('coordination.md', 'etcdctl lock', { serves: /^\/locks\/a\// }),
    from('coordination.md', 'etcdctl elect', {
      fill: { '/elections/e': '/elections/e me' },
      serves: /^\/elections\/e\//,
    }),
    // Both give up their keys when they are stopped, and would wait for ever if the node had gone first.
    { own: 'holders=$(jobs -pr | tail -n 2); kill $holders; wait $holders; true' },
    next('etcd.md', 'etcdctl del', { prints: /^1$/ }),
    next('etcd.md', 'etcdctl compact', {
      fill: { '<current revision>': '$(etcdctl get a -w json | pick it.header.revision)' },
    }),
    next('etcd.md', 'etcdctl defrag'),
    next('etcd.md', 'etcdctl alarm'),
    stop,
    next('etcd.md', 'npx flotilla-etcd', { serves: begun }),
    { own: `${etcdAt('b', 2381)} --initial-cluster ${members},c=http://127.0.0.1:2384`, serves: begun },
    { own: `${etcdAt('c', 2383)} --initial-cluster ${members},c=http://127.0.0.1:2384`, serves: ready },
    { own: 'etcdctl endpoint health', isRepeated: true },
    next('etcd.md', 'flotilla --scheduler'),
    next('etcd.md', 'etcdctl member remove', {
      fill: { '1f': `$(etcdctl member list | grep ', c, ' | cut -d, -f1)` },
      isRepeated: true,
    }),
    next('etcd.md', 'etcdctl member add', { isRepeated: true }),
    next('etcd.md', 'flotilla-etcd', {
      fill: {
        'a=…,b=…': members,
        ' …': ' --listen-client-urls http://10.0.0.4:2379 --listen-peer-urls http://10.0.0.4:2380',
      },
      serves: ready,
    }),
    next('etcd.md', 'etcdctl --endpoints', { isRepeated: true }),
  ],
};

const pki = '/etc/kubernetes/pki';

const kubernetes: Session = {
  name: 'from etcd to Flotilla and back, with certificates',
  needs: ['etcd', 'etcdctl', 'openssl'],
  steps: [
    {
      own: `mkdir -p ${pki} && flotilla --certs ${pki}/etcd cert init && flotilla --certs ${pki}/etcd cert node --host 10.0.0.1,10.0.0.2`,
    },
    {
      own: `(cd ${pki}/etcd; for end in crt key; do cp node.$end server.$end; cp root.$end ../apiserver-etcd-client.$end; done)`,
    },
    from('kubernetes.md', 'flotilla cert'),
    {
      own: 'mkdir -p etc/flotilla && cp -r for-cp1 etc/flotilla/certs && flotilla cert node --host 10.0.0.2 --to ./for-cp2',
    },
    {
      own: `etcd --listen-client-urls https://10.0.0.1:2379 --advertise-client-urls https://10.0.0.1:2379 --listen-peer-urls http://10.0.0.1:2380 --cert-file ${pki}/etcd/server.crt --key-file ${pki}/etcd/server.key`,
      serves: ready,
    },
    from('kubernetes.md', 'export ETCDCTL'),
    next('kubernetes.md', 'etcdctl --endpoints'),
    stop,
    { own: `cp ${pki}/etcd/server.* ${pki}/etcd/ca.crt .` },
    next('etcd.md', 'npx flotilla-node --etcd-listen', { serves: ready }),
    { own: 'etcdctl --endpoints https://10.0.0.1:2379 put a b; stop' },
    from('kubernetes.md', 'export'),
    next('kubernetes.md', 'flotilla-etcd', { serves: ready }),
    { own: 'export ETCD_DATA_DIR=cp2 FLOTILLA_CERTS=for-cp2 ETCD_LISTEN_METRICS_URLS=http://10.0.0.2:2381' },
    next('kubernetes.md', 'flotilla-etcd', { serves: ready }),
    next('kubernetes.md', 'etcdctl --endpoints', { prints: /cp2.*false/, isRepeated: true }),
    next('kubernetes.md', 'etcdctl --endpoints'),
    // The page says that etcd 3.4 has this command in etcdctl.
    from('kubernetes.md', 'etcdutl', { fill: { etcdutl: '$(command -v etcdutl || echo etcdctl)' } }),
    { own: `stop; unset FLOTILLA_CERTS; rm ${pki}/etcd/node.* ${pki}/etcd/root.*` },
    {
      // A peer certificate as kubeadm makes it.
      own: `(cd ${pki}/etcd && openssl req -newkey rsa:2048 -nodes -subj /CN=cp1 -keyout peer.key -out peer.csr &&
        openssl x509 -req -in peer.csr -CA ca.crt -CAkey ca.key -set_serial 2 -out peer.crt \
          -extfile <(echo subjectAltName=IP:10.0.0.1,IP:127.0.0.1; echo extendedKeyUsage=serverAuth,clientAuth))`,
    },
    {
      own: `flotilla-etcd --data-dir stacked --listen-client-urls https://10.0.0.1:2379 --listen-peer-urls https://10.0.0.1:2380 --peer-cert-file ${pki}/etcd/peer.crt --peer-key-file ${pki}/etcd/peer.key --peer-trusted-ca-file ${pki}/etcd/ca.crt`,
      serves: ready,
    },
    from('etcd.md', 'flotilla --certs'),
  ],
};

const registry: Session = {
  name: 'the available registry',
  needs: [],
  steps: [
    next('discovery.md', 'npx flotilla-discovery', { serves: /the node listens/ }),
    ...[7172, 7173].map((port) => ({
      own: `flotilla-discovery --listen 127.0.0.1:${port} --node 127.0.0.1:7171,127.0.0.1:7172,127.0.0.1:7173`,
      serves: /the node listens/,
    })),
    next('discovery.md', 'npx flotilla discovery register', { serves: /^/ }),
    from('discovery.md', '', { fill: { '7183': '7173' }, prints: /cart-1/, isRepeated: true }),
  ],
};

const machines: Session = {
  name: 'a node with a machine',
  needs: [],
  steps: [
    next('machines.md', 'npx flotilla-node', {
      fill: { './order-book': `$(dirname $(node -p "require.resolve('flotilla/package.json')"))/examples/order-book` },
      serves: ready,
    }),
    from('machines.md', 'npx flotilla machine', { prints: 'as shown' }),
  ],
};

const helm: Session = {
  name: "the Helm chart's certificates",
  needs: [],
  steps: [from('helm.md', 'flotilla --certs')],
};

export const sessions: readonly Session[] = [
  oneNode,
  playground,
  certificates,
  etcd,
  kubernetes,
  helm,
  machines,
  registry,
];
