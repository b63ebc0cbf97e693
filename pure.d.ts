// What pure code may use besides ECMAScript: only the text encoder and decoder.
declare class TextEncoder {
  encode(input?: string): Uint8Array<ArrayBuffer>;
  encodeInto(source: string, destination: Uint8Array): { read: number; written: number };
}
declare class TextDecoder {
  constructor(label?: string, options?: { fatal?: boolean; ignoreBOM?: boolean });
  decode(input?: Uint8Array): string;
}
/** Base64 of a text with codes 0 to 255, and back. */
declare function btoa(bytes: string): string;
declare function atob(text: string): string;

// @ts-expect-error If this compiles, an import has brought Node's types into pure code. `tsc --explainFiles` names it.
type NodeTypesAreAbsent = NodeJS.Process;
