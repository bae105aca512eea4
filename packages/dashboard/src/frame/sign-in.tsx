/** The form that a visitor sees first while authentication is enabled. */
import logo from '@synod/theme/logo.svg';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { useAction } from '../page/live-answer.ts';
import { call, setToken } from '../page/member-calls.ts';
import { Notice, Problem } from '../parts/blocks.tsx';

export function SignIn() {
  const { isBusy, problem, run } = useAction();
  const name = useRef<HTMLInputElement>(null);
  const password = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => name.current?.focus(), []);
  const submit = (event: Event): void => {
    event.preventDefault();
    void run(async () => {
      const { token } = await call('signIn', {
        name: name.current!.value,
        password: password.current!.value,
      });
      setToken(token);
    });
  };
  return (
    <main class="sign-in">
      <form class="card form" onSubmit={submit}>
        <img src={logo} alt="" />
        <div>
          <h1>Sign in to Synod</h1>
          <p class="muted">Use one of the cluster’s users.</p>
        </div>
        {!isSecureContext && <Notice tone="warn" fact="This connection is not encrypted." />}
        <label>
          Name
          <input ref={name} required autocomplete="username" autocapitalize="off" />
        </label>
        <label>
          Password
          <input ref={password} type="password" autocomplete="current-password" />
        </label>
        <Problem problem={problem} />
        <button type="submit" class="primary" disabled={isBusy}>
          Sign in
        </button>
      </form>
    </main>
  );
}
