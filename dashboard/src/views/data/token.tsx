/** What a viewer sees instead of the cluster while the proxy refuses all reads for lack of the dashboard's token. */
import { useState } from 'preact/hooks';
import { openLive, saveToken } from '../../state/commands.js';
import { live } from '../../state/data.js';
import { t } from '../../texts/translations.js';
import { ErrorNotice } from './login.js';

/** It begins with a line break, because the last line of the file may have none. */
const SETUP_COMMAND = String.raw`printf '\nDASHBOARD_TOKEN=%s\n' $(openssl rand -hex 16) | tee -a .env`;

export function TokenForm() {
  const [isAvailable, setAvailable] = useState(true);
  const hasToken = typeof live.value?.api.dashboardToken === 'string';
  const refusal = hasToken ? t('The proxy does not accept this token.') : null;
  return (
    <form
      class="card login"
      onSubmit={(event) => {
        event.preventDefault();
        const typed = new FormData(event.currentTarget).get('token') as string;
        // The user may paste the printed address, or the line of the file .env.
        saveToken(/token=['"]?([\w-]+)/i.exec(typed)?.[1] ?? typed.trim());
        void openLive().then(setAvailable);
      }}
    >
      <h2>{t('This dashboard needs a token')}</h2>
      <p class="note">
        {t(
          'Paste the address with #token= that npm start has printed. For another cluster, enter the value of DASHBOARD_TOKEN: ask its operator, or look in the file .env on the host of the proxy.',
        )}
      </p>
      <label class="field">
        {t('Token')}
        <input name="token" type="password" autocomplete="off" required />
      </label>
      <ErrorNotice error={isAvailable ? refusal : t('the live cluster is not available')} />
      <button type="submit" class="accent">
        {t('open the dashboard')}
      </button>
    </form>
  );
}

export function TokenSetup() {
  return (
    <section class="card login">
      <h2>{t('This dashboard needs a token')}</h2>
      <p>
        {t(
          'The proxy is running, but it has no token yet. It needs one behind a reverse proxy, with TLS, or if other machines can reach it.',
        )}
      </p>
      <p>{t('Run this on the host of the proxy, beside its file .env:')}</p>
      <code class="notice">{SETUP_COMMAND}</code>
      <p>{t('Then restart the proxy, reload this page, and enter the token.')}</p>
    </section>
  );
}
