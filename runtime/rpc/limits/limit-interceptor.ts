/**
 * A grpc-js interceptor that limits each call: the memory of its requests, their decompression, and the length of its
 * error text. grpc-js has no options for these. `ServerCall` applies the same limits in our own HTTP/2.
 */
import type { ServerHttp2Stream } from 'node:http2';
import type { ServerInterceptor } from '@grpc/grpc-js';
import type { CallStatus } from '../http2/stream.js';
import { sendableDetails } from '../server/call-boundary.js';
import { CallMemory, UNCOUNTED_BYTES_MAX, type RequestLimits } from './call-memory.js';
import { decompress } from '../server/decompression.js';
import { COMPRESSION_REFUSED, passThrough } from '../transport/raw-messages.js';
import { asInterceptor } from '../server/interceptors.js';

/** grpc-js 1.14 shows an interceptor only decoded messages, so this uses private members of its call. */
interface BaseCall {
  readonly stream: ServerHttp2Stream;
  readonly readQueue: unknown[];
  handleDataFrame(data: Buffer): void;
  /** `framed` begins with the prefix of the message. It may reject with a status. */
  decompressMessage(framed: Buffer, encoding: string): Promise<Buffer>;
  handleEndEvent(): void;
}

/** Each gRPC message begins with a compression flag and its length. */
const PREFIX_BYTES = 5;
/** grpc-js keeps each frame until its message is complete. This is a generous estimate for the objects of one frame. */
export const FRAME_OVERHEAD_BYTES = 1_024;
/** A frame keeps the socket's whole read buffer alive. Frames below this size are copied, so that the buffer can be freed. */
export const VIEW_BYTES_MIN = 16 * 1024 - PREFIX_BYTES;
/** The stream that a handler reads buffers this many messages, as every stream of objects in Node.js does. */
const HANDLER_QUEUE_LENGTH = 16;

/** Returns the HTTP/2 stream of a streaming call, which must be the object that grpc-js gave to the handler. */
export function http2StreamOf(handlerCall: object): ServerHttp2Stream {
  return (handlerCall as { call: BaseCall }).call.stream;
}

/** Creates the interceptor. It must be the first one, because only the first gets the call object of grpc-js itself. */
export function limitInterceptor(
  limits: RequestLimits,
  messageBytesMax: number,
): ServerInterceptor {
  return asInterceptor((method, call) => {
    const internalCall = call as unknown as BaseCall;
    const peer = call.getPeer();
    // A raw method gets its requests as bytes, and checks them itself.
    const isRaw = method.requestDeserialize === passThrough;
    const memory = new CallMemory(limits, method.path, peer, (error) => call.sendStatus(error));
    let bufferedBytes = 0;
    /** The frames of the incomplete message after its first one. */
    let extraFrameCount = 0;
    let isEnded = false;
    const reportBuffered = (): void => {
      // One frame may have thousands of empty messages, and grpc-js decodes them all.
      const bytes =
        bufferedBytes + (extraFrameCount + internalCall.readQueue.length) * FRAME_OVERHEAD_BYTES;
      memory.buffered(bytes > UNCOUNTED_BYTES_MAX ? bytes : 0);
    };
    const release = (): void => {
      isEnded = true;
      internalCall.readQueue.length = 0;
      memory.release();
    };
    const startRead = call.startRead.bind(call);
    call.startRead = () => {
      startRead();
      reportBuffered();
    };
    internalCall.stream.once('close', release);
    const sendStatus = call.sendStatus.bind(call);
    call.sendStatus = (callStatus) => {
      release();
      sendStatus({ ...callStatus, details: sendableDetails(callStatus.details) });
    };
    const handleDataFrame = internalCall.handleDataFrame.bind(internalCall);
    internalCall.handleDataFrame = (data) => {
      if (bufferedBytes > 0) extraFrameCount += 1;
      bufferedBytes += data.length;
      reportBuffered();
      if (isEnded) return;
      const shouldCopy = extraFrameCount > 0 && data.length < VIEW_BYTES_MIN;
      // `new Uint8Array` makes the copy, because `Buffer.from(data)` could return a view of Node's shared pool.
      handleDataFrame(shouldCopy ? Buffer.from(new Uint8Array(data).buffer) : data);
    };
    const handleEndEvent = internalCall.handleEndEvent.bind(internalCall);
    internalCall.handleEndEvent = () => {
      if (!method.requestStream) memory.markRunning();
      if (!isEnded) handleEndEvent();
    };
    // grpc-js calls this for every complete message, even an uncompressed one, just before decoding it.
    internalCall.decompressMessage = (framed, encoding) =>
      new Promise((resolve, reject) => {
        extraFrameCount = 0;
        const failed = (problem: CallStatus): void => reject(Object.assign(new Error(), problem));
        const done = (decompressed: Buffer): void => {
          bufferedBytes -= framed.length;
          const unreadCount = internalCall.readQueue.length + HANDLER_QUEUE_LENGTH;
          const problem = isRaw ? null : memory.admit(decompressed, unreadCount);
          reportBuffered();
          if (problem !== null) failed(problem);
          // If the call has ended, the promise stays pending, so that grpc-js never decodes the message.
          else if (!isEnded) resolve(decompressed);
        };
        const bytes = framed.subarray(PREFIX_BYTES);
        if (encoding === 'identity') done(bytes);
        else if (isRaw) failed(COMPRESSION_REFUSED);
        else {
          const isWanted = (): boolean => !isEnded;
          const decompressedBytesMax = messageBytesMax;
          decompress(peer, { encoding, bytes, decompressedBytesMax, isWanted, done, failed });
        }
      });
    return call;
  });
}
