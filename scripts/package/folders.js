// The folders that exist only while `npm pack` runs.
import { resolve } from 'node:path';
import process from 'node:process';

/** The built files of the package. install.sh unpacks only this folder. */
export const CONTENTS = 'dist/package';

/** The folder in which the user typed `npm pack`. */
export const USER_FOLDER = process.env.INIT_CWD ?? '.';

/** Where npm writes the archive. */
export const DESTINATION = resolve(USER_FOLDER, process.env.npm_config_pack_destination ?? '.');

/** True unless the user has chosen a destination. .npmrc explains the default. */
export const IS_DESTINATION_TEMPORARY = DESTINATION.endsWith('npm-pack-needs--no-ignore-scripts');
