/**
 * The entry point of the dashboard in the browser. It draws the application, installs the listeners that live as long
 * as the tab, and opens the first source of data: a running cluster, the playground or a lesson.
 */
import { render } from 'preact';
import { keepFocus } from './focus.js';
import { listenToKeys } from './keyboard.js';
import { keepPlace, recordAddresses } from './state/address.js';
import { startClock } from './state/clock.js';
import { guardExperiment } from './state/sessions.js';
import { openFromUrl, watchUrl } from './state/startup.js';
import { watchTraffic } from './state/traffic.js';
import { guardUnsavedEdits } from './state/unsaved-edits.js';
import { detectLanguage } from './texts/translations.js';
import { App } from './views/app.js';
import { acceptFiles } from './views/shell/files.js';
import { watchPresentation } from './views/shell/presentation.js';

detectLanguage();
const root = document.getElementById('dashboard');
if (root !== null) render(<App />, root);
startClock();
listenToKeys();
keepFocus();
watchTraffic();
watchPresentation();
acceptFiles();
guardUnsavedEdits();
guardExperiment();
watchUrl();
keepPlace();
recordAddresses();
void openFromUrl();
