/** The error for a violated property. */
export class PropertyBroken extends Error {
  override readonly name = 'PropertyBroken';

  constructor(
    readonly property: string,
    readonly what: string,
  ) {
    super(`${property}: ${what}`);
  }
}
