/** Login as an etcd user, for clusters on which `auth enable` was run. The password stays in the memory of the page. */

import { useState } from 'preact/hooks';
import { Refusal } from '../components/fields.js';
import { credentials, send } from '../gateway/gateway-requests.js';

/** Time between renewals of the token, in milliseconds. By default a token expires after five minutes. */
const renewalMs = 120_000;

/** The form. It is shown until a login has succeeded, and again if a renewal fails. */
export function LoginForm() {
  const [isLoggedIn, setLoggedIn] = useState(credentials.token !== undefined);
  const [problem, setProblem] = useState<string>();

  async function logIn(body: string): Promise<void> {
    const sent = await send<{ token: string }>('v3/auth/authenticate', { method: 'POST', body });
    setProblem(sent.type === 'problem' ? sent.message : undefined);
    // Drop the token only if the login is refused (HTTP 400). Other failures may just be an outage of the cluster.
    if (sent.type === 'response') credentials.token = sent.body.token;
    else if (sent.code === 'HTTP_400') credentials.token = undefined;
    setLoggedIn(credentials.token !== undefined);
    if (credentials.token !== undefined)
      setTimeout(() => void logIn(body), sent.type === 'response' ? renewalMs : renewalMs / 10);
  }

  if (isLoggedIn) return null;
  return (
    <section class="panel is-login" aria-label="Login">
      <p>
        Authentication is enabled. Log in as a user with the role root to see keys, members, log and events.
      </p>
      <form
        class="try"
        onSubmit={(event) => {
          event.preventDefault();
          void logIn(JSON.stringify(Object.fromEntries(new FormData(event.currentTarget))));
        }}
      >
        <label>
          <span>User</span>
          <input name="name" required defaultValue="root" autocomplete="username" />
        </label>
        <label>
          <span>Password</span>
          <input name="password" type="password" required autocomplete="current-password" />
        </label>
        <button type="submit" class="is-primary">
          Log in
        </button>
      </form>
      <Refusal problem={problem} />
    </section>
  );
}
