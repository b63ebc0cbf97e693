// Keeps a copy of all keys below config/, and prints it after each change. It outlives failovers, outages and restores.
import { Relevo } from 'relevo';

const relevo = new Relevo(process.env.RELEVO_ENDPOINTS ?? '127.0.0.1:2379');
const config = await relevo.mirror('config/');

console.log(config);
config.on('change', () => console.log(config));
config.on('stale', () => console.error('the copy may be out of date'));
config.on('fresh', () => console.error('the copy is up to date again'));
