// Runs middleware around adding and around handlers.
import { AsyncResource } from "node:async_hooks";
import { types } from "node:util";
import { attemptOf, type Message } from "./message";
import type { Fields } from "./values";

/** Runs around a handler. It must call `next` or throw, and may catch or replace the error. */
export type Middleware = (message: Message, next: () => Promise<unknown>) => unknown;

/** The messages of one call. They are copies, so middleware may change their fields. */
export interface Addition {
  readonly stream: string;
  readonly messages: readonly Record<string, Fields[string]>[];
}

/** Runs around adding. It must call `next`, which gives the ids, or throw. It may replace the error. */
export type AddMiddleware = (addition: Addition, next: () => Promise<string[]>) => unknown;

type Layer<A, R> = (argument: A, next: () => Promise<R>) => unknown;

export function checkMiddleware<M>(name: string, list: readonly M[] = []): M[] {
  const isLayer = (layer: unknown) => typeof layer === "function" && !types.isGeneratorFunction(layer);
  if (!Array.isArray(list) || !list.every(isLayer)) {
    throw new TypeError(`${name} takes a list of functions, none of which is a generator`);
  }
  return [...(list as M[])];
}

/** Wraps a handler. Middleware that catches its error and returns makes the message done. */
export function aroundHandler(layers: Middleware[], handler: (m: Message) => unknown): (m: Message) => unknown {
  if (!layers.length) return handler;
  const run = async (m: Message) => {
    attemptOf(m).context = new AsyncResource("streamd");
    try {
      return await handler(m);
    } catch (error) {
      throw asError(error);
    }
  };
  return layers.reduceRight<typeof run>((inner, layer) => (m) => runLayer(layer, m, inner, true), run);
}

/** Wraps the adding of messages. No middleware can hide an error, because the caller needs ids. */
export function aroundAdding(layers: AddMiddleware[], add: (addition: Addition) => Promise<string[]>): typeof add {
  return layers.reduceRight<typeof add>((inner, layer) => (addition) => runLayer(layer, addition, inner, false), add);
}

/** `Message.outcome` takes undefined for a success. */
function asError(thrown: unknown): unknown {
  return thrown ?? new Error(String(thrown));
}

/** Ends after the layer and all that it has started, also if the layer has not awaited `next`. */
async function runLayer<A, R>(
  layer: Layer<A, R>,
  argument: A,
  inner: (argument: A) => Promise<R>,
  mayCatch: boolean,
): Promise<R> {
  const runs: Run<R>[] = [];
  let ended = false;
  const next = () => {
    const run = new Run(ended ? Promise.reject(new Error("the middleware has ended before next()")) : inner(argument));
    runs.push(run);
    return run;
  };
  try {
    await layer(argument, next);
  } catch (error) {
    ended = true;
    await Promise.allSettled(runs.map((run) => run.promise));
    throw asError(error);
  }
  ended = true;
  const last = runs.at(-1);
  if (!last) throw new Error("a middleware has ended without calling next()");
  const caught = mayCatch && last.state.caught;
  if (runs.length > 1) await Promise.allSettled(runs.map((run) => run.promise));
  return caught ? (undefined as R) : await last.promise;
}

function ignore(): void {}

/** The promise of `next`. It notes whether its error has reached the middleware. */
class Run<R> implements Promise<R> {
  constructor(
    readonly promise: Promise<R>,
    readonly state = { caught: false },
  ) {
    promise.catch(ignore); // runLayer takes an error that the middleware forgets
  }

  get [Symbol.toStringTag](): string {
    return "Promise";
  }

  then<T = R, U = never>(
    onValue?: ((value: R) => T | PromiseLike<T>) | null,
    onError?: ((error: unknown) => U | PromiseLike<U>) | null,
  ): Promise<T | U> {
    if (!onError) return new Run(this.promise.then(onValue), this.state);
    return this.promise.then(onValue, (error) => {
      this.state.caught = true;
      return onError(error);
    });
  }

  catch<U = never>(onError?: ((error: unknown) => U | PromiseLike<U>) | null): Promise<R | U> {
    return this.then(undefined, onError);
  }

  finally(onEnd?: (() => void) | null): Promise<R> {
    return new Run(this.promise.finally(onEnd), this.state);
  }
}
