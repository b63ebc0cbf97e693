/** `npm run aws`: runs Relevo on EC2. */
import { runCommand } from './commands.js';
import { Ec2 } from './ec2.js';

await runCommand((options) => Ec2.open(options));
