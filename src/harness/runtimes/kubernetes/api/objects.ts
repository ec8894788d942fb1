/** The fields of Kubernetes' objects that faultline reads. */

export interface Metadata {
  readonly name: string;
  readonly uid: string;
  readonly resourceVersion: string;
  readonly labels?: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
  readonly deletionTimestamp?: string;
}

export interface ApiObject {
  readonly metadata: Metadata;
}

/** The path that lists the objects at `path` that match a field selector, or all of them if it is empty. */
export function selecting(path: string, fieldSelector: string): string {
  return `${path}?${new URLSearchParams({ fieldSelector })}`;
}

export interface List<Item> {
  readonly items: readonly Item[];
}

export interface Explained {
  readonly reason?: string;
  readonly message?: string;
}

export interface ContainerStatus {
  readonly name: string;
  readonly image: string;
  readonly imageID?: string;
  readonly state?: {
    readonly waiting?: Explained;
    readonly running?: object;
    readonly terminated?: Explained & { readonly exitCode: number };
  };
}

export interface Pod extends ApiObject {
  readonly spec: { readonly nodeName?: string };
  readonly status?: Explained & {
    readonly phase?: "Pending" | "Running" | "Succeeded" | "Failed" | "Unknown";
    readonly podIP?: string;
    readonly conditions?: readonly (Explained & { readonly type: string; readonly status: string })[];
    readonly initContainerStatuses?: readonly ContainerStatus[];
    readonly containerStatuses?: readonly ContainerStatus[];
  };
}
