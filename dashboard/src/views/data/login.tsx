/**
 * The login form and the error notices of the data browser. They belong together, because the dashboard learns that a
 * login is needed only when the cluster refuses a request.
 */
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { errorMessage } from '../../sources/messages.js';
import { Refusal } from '../../sources/proxy-api.js';
import { openLive } from '../../state/commands.js';
import { live } from '../../state/data.js';
import { discardExperiment } from '../../state/sessions.js';
import { discardEdits } from '../../state/unsaved-edits.js';
import { t } from '../../texts/translations.js';

/** Shows the login form instead of its children if the error asks for one. */
export function LoginGate({
  error,
  children,
}: {
  error: Error | null;
  children: ComponentChildren;
}) {
  const needsLogin = error instanceof Refusal && error.needsLogin;
  return (
    <>
      {needsLogin && (
        <LoginForm note={t('This cluster has users. You see what your roles allow.')} />
      )}
      {/* The children stay mounted, so that an unsaved edit survives an expired login. */}
      <div class="guarded" hidden={needsLogin}>
        {children}
      </div>
    </>
  );
}

export function ErrorNotice({ error }: { error: unknown }) {
  if (error === null) return null;
  return (
    <p class="notice bad" role="alert">
      {explainError(error)}
    </p>
  );
}

/** Says in advance what the cluster would answer to a write. */
export function ReadOnlyNote() {
  const user = live.value?.api.login.value?.name ?? '';
  return <p class="notice read-only">{t('The user {user} may not write here.', { user })}</p>;
}

/** etcd's API identifies these two errors by their fixed texts. */
export function explainError(error: unknown): string {
  const text = errorMessage(error);
  if (text === 'authentication failed, invalid user ID or password') return t(text);
  if (!text.includes('permission denied')) return text;
  const user = live.value?.api.login.value?.name ?? '';
  return t('The roles of the user {user} do not allow this.', { user });
}

export function LoginForm({ note }: { note: string }) {
  const [error, setError] = useState<unknown>(null);
  const logIn = async (form: HTMLFormElement): Promise<void> => {
    const fields = new FormData(form);
    const user = fields.get('user') as string;
    // Another user must not see the values that the previous one was editing, or has copied.
    const previousUser = live.value?.api.login.value?.name ?? user;
    if (user !== previousUser && !(discardEdits() && discardExperiment())) return;

    await live.value?.api.logIn(user, fields.get('password') as string);
    await openLive();
  };
  return (
    <form
      class="card login"
      onSubmit={(event) => {
        event.preventDefault();
        logIn(event.currentTarget).catch(setError);
      }}
    >
      <h2>{t('Log in')}</h2>
      <p class="note">{note}</p>
      <label class="field">
        {t('User')}
        <input name="user" autocomplete="username" required />
      </label>
      <label class="field">
        {t('Password')}
        <input name="password" type="password" autocomplete="current-password" />
      </label>
      <ErrorNotice error={error} />
      <button type="submit" class="accent">
        {t('log in')}
      </button>
    </form>
  );
}

export function LogOut() {
  const api = live.value?.api;
  const login = api?.login.value ?? null;
  if (api === undefined || login === null) return null;
  return (
    <button
      type="button"
      class="log-out"
      onClick={() => discardEdits() && discardExperiment() && api.logOut()}
    >
      {t('log out {user}', { user: login.name })}
    </button>
  );
}
