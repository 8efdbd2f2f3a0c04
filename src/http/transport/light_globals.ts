/**
 * Replaces `Headers` and `Response` of this thread by the little of them that Hono uses to build a response.
 *
 * The first use of Node's own classes loads its HTTP client, and with that TLS and HTTP/2. They took 7 MiB of heap and 14 MiB
 * of resident memory. Hono's adapter for Node loads them too, so `exchange.ts` takes its place.
 */
export function useLightGlobals(): void {
  const classes = { Headers: LightHeaders, Response: LightResponse };
  // Defining a property anew would first load its old value.
  for (const name of Object.keys(classes)) Reflect.deleteProperty(globalThis, name);
  Object.assign(globalThis, classes);
}

type HeaderSource = Iterable<readonly [string, string]> | Readonly<Record<string, string>>;

/** The names are in lower case. */
class LightHeaders extends Map<string, string> {
  constructor(source: HeaderSource = []) {
    super(Symbol.iterator in source ? source : Object.entries(source));
  }

  override set(name: string, value: string): this {
    return super.set(name.toLowerCase(), value);
  }
}

class LightResponse {
  readonly body: unknown;
  readonly status: number;
  readonly headers: LightHeaders;

  constructor(body: unknown = null, init?: { readonly status?: number; readonly headers?: HeaderSource }) {
    this.body = body;
    this.status = init?.status ?? 200;
    this.headers = new LightHeaders(init?.headers);
  }
}
