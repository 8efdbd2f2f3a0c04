/** What the console says when its login at a proxy has ended. */
import { describe, test } from 'node:test';
import { startWithApi } from '../../processes/api/api_client.ts';
import { buildIfOutdated } from '../../project/built_program.ts';
import { ConsolePage, skip } from './console_page.ts';

describe('the console behind a proxy with its own login', { skip }, () => {
  test('advises a reload', async () => {
    buildIfOutdated();
    const { broker, api } = await startWithApi();
    await using resources = new AsyncDisposableStack();
    resources.use(broker);
    const ui = resources.use(await ConsolePage.open(api.url));
    await ui.visit('topics', 'Create topic');
    // Status 200 stands for a redirect to the proxy's page for logins.
    for (const [status, text] of [
      [401, /responds with 401.* reload/],
      [403, /responds with 403.* reload/],
      [200, /does not respond.* reload/],
    ] as const) {
      await ui.page.route('**/api/**', (route) => route.fulfill({ status, contentType: 'text/html', body: 'Sign in' }));
      await ui.see(text);
    }
  });
});
