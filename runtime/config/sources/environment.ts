/** The type of `process.env` and of a parsed `.env`. */
export type Environment = Readonly<Record<string, string | undefined>>;
