/** Reads the output of `etcdctl -w json`. JSON.parse rounds the 64-bit ids in it, so use `-w fields` to compare ids. */

interface WithHeader {
  readonly header: { readonly revision?: number };
}

/** The revision in the answer's header. etcdctl omits it if it is 0. */
export function headerRevision(json: string): number {
  return (JSON.parse(json) as WithHeader).header.revision ?? 0;
}
