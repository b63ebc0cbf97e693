/** What a viewer without the dashboard's token sees in place of keys, values and files. */
import { useState } from 'preact/hooks';
import { openLive, saveToken } from '../../state/commands.js';
import { live } from '../../state/data.js';
import { lacksToken, seesCluster, view } from '../../state/store.js';
import { t } from '../../texts/translations.js';
import { ErrorNotice, LoginForm } from './login.js';

/** It begins with a line break, because the last line of the file may have none. */
const SETUP_COMMAND = String.raw`printf '\nDASHBOARD_TOKEN=%s\n' $(openssl rand -hex 16) | tee -a .env`;

/** Stands above the picture of the cluster, and leads to the form. */
export function TokenNotice() {
  const showsPicture = seesCluster.value && (view.value === 'cluster' || view.value === 'metrics');
  if (!lacksToken.value || !showsPicture) return null;
  return (
    <p class="banner" role="status">
      {t('Keys, values and files are hidden without the token.')}
      <button type="button" onClick={() => (view.value = 'data')}>
        {t('enter the token')}
      </button>
    </p>
  );
}

export function TokenTab() {
  const about = live.value?.about;
  const isMade = about?.tokenProblem === 'not-set';
  return (
    <div class="tab">
      <TokenForm isMade={isMade} />
      {about?.isPictureOpen === true && !about.seesCluster && (
        <LoginForm note={t('Without the token, root can see the cluster, but not its keys.')} />
      )}
      {isMade && <TokenSetup />}
    </div>
  );
}

function TokenForm({ isMade }: { isMade: boolean }) {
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
          isMade
            ? 'Paste the address with #token= that the proxy has printed at its terminal. The token changes with each start.'
            : 'Paste the address with #token= that npm start has printed. For another cluster, enter the value of DASHBOARD_TOKEN: ask its operator, or look in the file .env on the host of the proxy.',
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

function TokenSetup() {
  return (
    <section class="card login">
      <h2>{t('If the proxy has no terminal')}</h2>
      <p>{t('Run this on the host of the proxy, beside its file .env:')}</p>
      <code class="notice">{SETUP_COMMAND}</code>
      <p>{t('Then restart the proxy, reload this page, and enter the token.')}</p>
    </section>
  );
}
