/** An HTTP probe of a container. */
export interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string; readonly scheme: 'HTTP' | 'HTTPS' };
  readonly periodSeconds: number;
  readonly timeoutSeconds: number;
  readonly failureThreshold: number;
}

/** The fields of a container that the chart uses. */
export interface Container {
  readonly command: readonly string[];
  readonly env: readonly {
    readonly name: string;
    readonly value?: string;
    readonly valueFrom?: { readonly fieldRef: { readonly fieldPath: string } };
  }[];
  readonly ports: readonly { readonly name: string; readonly containerPort: number }[];
  readonly volumeMounts: readonly { readonly name: string; readonly mountPath: string }[];
  readonly startupProbe: Probe;
  readonly livenessProbe: Probe;
  readonly readinessProbe: Probe;
  readonly lifecycle?: { readonly preStop: { readonly exec: { readonly command: readonly string[] } } };
}

/** A volume of a pod; one with neither a claim nor a secret is an empty directory. */
export interface Volume {
  readonly name: string;
  readonly persistentVolumeClaim?: { readonly claimName: string };
  readonly secret?: {
    readonly secretName: string;
    readonly defaultMode: number;
    readonly items: readonly { readonly key: string; readonly path: string }[];
  };
}

/** The fields of a pod that are read here. */
export interface Pod {
  readonly metadata: {
    readonly name: string;
    readonly uid: string;
    readonly labels: Readonly<Record<string, string>>;
    readonly deletionTimestamp?: string;
  };
  readonly spec: {
    readonly nodeName?: string;
    readonly hostname: string;
    readonly subdomain: string;
    readonly containers: readonly [Container];
    readonly volumes: readonly Volume[];
  };
}

/** The namespace of the release. */
export const namespace = 'shop';

/** The path of the namespace's objects in the core API. */
export const inNamespace = `/api/v1/namespaces/${namespace}`;

/** The environment of a pod's container, with the downward API and `$(NAME)` filled in as the kubelet does. */
export function environmentOf({ metadata, spec }: Pod, podIp: string): Record<string, string> {
  const fields: Readonly<Record<string, string | undefined>> = {
    'metadata.name': metadata.name,
    'spec.nodeName': spec.nodeName,
    'status.podIP': podIp,
  };
  const fieldAt = (path: string): string => {
    const [, label] = /^metadata\.labels\['(.+)'\]$/.exec(path) ?? [];
    const value = label === undefined ? fields[path] : (metadata.labels[label] ?? '');
    if (value === undefined) throw new Error(`the field ${path} of a pod is not known here`);
    return value;
  };
  const environment: Record<string, string> = {};
  for (const { name, value = '', valueFrom } of spec.containers[0].env) {
    environment[name] =
      valueFrom === undefined
        ? value.replace(/\$\((\w+)\)/g, (reference, earlier: string) => environment[earlier] ?? reference)
        : fieldAt(valueFrom.fieldRef.fieldPath);
  }
  return environment;
}
