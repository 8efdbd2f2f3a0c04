import type { Exposition } from '../metrics/exposition.ts';
import { apiUrl } from '../platform/program_files.ts';
import type { Access } from './access/access.ts';
import type { HttpHost } from './http_part.ts';
import type { Caller } from './transport/exchange.ts';

/** Serves all below `/api/` and `/console/`. */
export interface Api {
  respond(caller: Caller): Promise<Response>;
  collect(exposition: Exposition): void;
}

/** Node remembers a failed import, so each attempt gets its own URL. */
let attempts = 0;

/** Loads the API. It is a bundle of its own, so that a node which only serves metrics does not pay for it. */
export async function loadApi(host: HttpHost, access: Access): Promise<Api> {
  const url = `${apiUrl().href}?attempt=${++attempts}`;
  const { openApi } = (await import(url)) as { openApi: (host: HttpHost, access: Access) => Api };
  return openApi(host, access);
}
