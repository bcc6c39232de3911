// The registry of one node, live. What others have registered reaches the page as text content alone, never as markup.

/**
 * @typedef {{ address: string, zone: string, isLost: boolean, waiting: number }} Peer
 * @typedef {{ isProtected: boolean, retained: number, reason: string }} Guard
 * @typedef {{ address: string, region: string, zone: string, env: string, hostname: string, instances: number, apps: number,
 *   polls: number, guard: Guard, peers: Peer[] }} Status
 * @typedef {{ env: string, appid: string, ready: number, instances: number, zones: string[] }} AppSummary
 * @typedef {{ zone: string, hostname: string, status: number, addrs: string[], version: string, renewedSecondsAgo: number,
 *   isOverridden: boolean, metadata: Record<string, string> }} InstanceView
 * @typedef {{ status: Status, apps: AppSummary[], found: number, open: InstanceView[] | null }} Overview
 */

const refreshMs = 1500;

/** @type {{ env: string, appid: string } | undefined} */
let openApp;
/** @type {ReturnType<typeof setTimeout> | undefined} */
let next;
let asked = 0;

/** @param {string} id */
const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));
const search = /** @type {HTMLInputElement} */ (byId('search'));

/**
 * @param {string} tag
 * @param {string} className
 * @param {...(string | Node)} content
 */
function element(tag, className, ...content) {
  const made = document.createElement(tag);
  if (className !== '') made.className = className;
  made.append(...content);
  return made;
}

async function refresh() {
  clearTimeout(next);
  asked += 1;
  const question = asked;
  const query = new URLSearchParams({ search: search.value });
  if (openApp !== undefined) {
    query.set('env', openApp.env);
    query.set('appid', openApp.appid);
  }
  try {
    const response = await fetch(`/overview?${query}`);
    const overview = /** @type {Overview} */ (await response.json());
    // A later question may have been answered first.
    if (question !== asked) return;
    show(overview);
    say('live', false);
  } catch {
    if (question === asked) say('This node does not answer. What you see is old.', true);
  }
  next = setTimeout(refresh, refreshMs);
}

/**
 * @param {string} text
 * @param {boolean} isLost
 */
function say(text, isLost) {
  byId('connection').textContent = text;
  byId('connection').classList.toggle('lost', isLost);
}

/** @param {Overview} overview */
function show({ status, apps, found, open }) {
  document.title = `${status.hostname} · service registry`;
  byId('identity').textContent =
    `${status.hostname} · ${status.address} · ${status.region} / ${status.zone} · ${status.env}`;
  showGuard(status.guard);
  const lost = status.peers.filter(({ isLost }) => isLost).length;
  byId('figures').replaceChildren(
    figure(status.apps, 'apps'),
    figure(status.instances, 'instances'),
    figure(status.polls, 'waiting pollers'),
    figure(lost, lost === 1 ? 'lost peer' : 'lost peers'),
  );
  showZones(status);
  byId('more').textContent = found > apps.length ? `The first ${apps.length} of ${found}. Search to see others.` : '';
  const focused = document.activeElement?.id ?? '';
  byId('apps').replaceChildren(...apps.map((app) => appCard(app, open)));
  // The list is made anew each time; whoever goes through it by keyboard stays where they are.
  if (focused.startsWith('app ')) document.getElementById(focused)?.focus({ preventScroll: true });
  if (apps.length === 0) byId('apps').replaceChildren(element('p', 'soft', 'No app of that name.'));
}

/** @param {Guard} guard */
function showGuard({ isProtected, retained, reason }) {
  byId('guard').classList.toggle('protected', isProtected);
  const kept = retained === 1 ? '1 silent instance is kept' : `${retained} silent instances are kept`;
  const state = isProtected ? 'Silent instances are protected' : 'Silent instances are evicted';
  byId('guard-state').textContent = retained === 0 ? state : `${state}: ${kept}`;
  byId('guard-reason').textContent = `${reason.charAt(0).toUpperCase()}${reason.slice(1)}.`;
}

/**
 * @param {number} value
 * @param {string} name
 */
function figure(value, name) {
  return element('div', 'figure', element('b', '', value.toLocaleString('en')), name);
}

/** @param {Status} status */
function showZones({ address, zone: ownZone, peers }) {
  /** @type {Map<string, Node[]>} */
  const zones = new Map([[ownZone, [nodeRow({ address, zone: ownZone, isLost: false, waiting: 0 }, 'this node')]]]);
  for (const peer of [...peers].sort((left, right) => left.address.localeCompare(right.address))) {
    // Only nodes of the own zone are probed, so a node of another zone is not known to answer.
    zones.set(peer.zone, [
      ...(zones.get(peer.zone) ?? []),
      nodeRow(peer, peer.zone === ownZone ? 'answers' : 'listed'),
    ]);
  }
  byId('zones').replaceChildren(
    ...[...zones].map(([zone, rows]) => element('div', 'zone', element('h3', '', zone), element('ul', '', ...rows))),
  );
}

/**
 * @param {Peer} peer
 * @param {string} note The state of a node that is not lost.
 */
function nodeRow({ address, isLost, waiting }, note) {
  const link = element('a', '', address);
  link.setAttribute('href', `http://${address}/`);
  const backlog = waiting > 0 ? `, ${waiting.toLocaleString('en')} ${waiting === 1 ? 'change' : 'changes'} behind` : '';
  const state = `${isLost ? 'does not answer' : note}${backlog}`;
  return element('li', '', link, element('span', isLost ? 'bad' : 'good', state));
}

/**
 * @param {AppSummary} app
 * @param {InstanceView[] | null} open
 */
function appCard(app, open) {
  const isOpen = openApp?.env === app.env && openApp.appid === app.appid;
  const ready = element('span', app.ready === 0 ? 'bad' : 'good', `${app.ready} of ${app.instances} ready`);
  const where = element('span', 'soft', `${app.env} · ${app.zones.join(', ')}`);
  const button = element('button', '', element('span', 'name', app.appid), ready, where);
  button.id = `app ${app.env} ${app.appid}`;
  button.setAttribute('aria-expanded', String(isOpen));
  button.addEventListener('click', () => {
    openApp = isOpen ? undefined : { env: app.env, appid: app.appid };
    void refresh();
  });
  const card = element('div', 'app', button);
  if (isOpen && open !== null) card.append(element('ul', 'instances', ...open.map(instanceRow)));
  return card;
}

/** @param {InstanceView} instance */
function instanceRow({ zone, hostname, status, addrs, version, renewedSecondsAgo, isOverridden, metadata }) {
  const state = `${status === 1 ? 'ready' : 'waiting'}${isOverridden ? ', by an operator' : ''}`;
  const pairs = Object.entries(metadata).map(([key, value]) => `${key}=${value}`);
  const lease = element('span', renewedSecondsAgo > 90 ? 'warn' : 'soft', `renewed ${renewedSecondsAgo} s ago`);
  const details = [version, ...pairs].flatMap((text) => (text === '' ? [] : ` · ${text}`));
  return element(
    'li',
    'instance',
    element('div', '', element('b', '', hostname), ' ', element('span', 'soft', zone)),
    element('span', status === 1 ? 'good' : 'warn', state),
    element('span', 'wide', addrs.join(' ')),
    element('div', 'wide', lease, element('span', 'soft', details.join(''))),
  );
}

/** @param {KeyboardEvent} event */
function onKey(event) {
  if (event.key === '/' && document.activeElement !== search) {
    event.preventDefault();
    search.focus();
  }
}

search.addEventListener('input', () => void refresh());
document.addEventListener('keydown', onKey);
void refresh();
