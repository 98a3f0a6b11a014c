// typescript_api.py uses these types to make the compiler compare an old API with a new one. Each comparison gives a union of
// string literals, which are sentences that describe the breaking changes. It gives the type `never` if there are none.

/** Stands in for the type argument at place N. */
export type Probe<N> = { place: N; text: string; when: Date; list: number[]; maybe?: boolean };

export type Changes<Old, New> = Lost<Old, New, ""> | Misfit<Old, New>;

/**
 * Gives a sentence if New cannot be used in place of Old. It rewrites a signature as a plain function or constructor type,
 * because the compiler would otherwise let the parameters of a method or of a class's constructor become narrower.
 */
type Misfit<Old, New> = [Old] extends [(...args: infer Args) => infer Result]
  ? Unless<New, (...args: Args) => Result, "refuses an argument or returns another type">
  : [Old] extends [new (...args: infer Args) => infer Instance]
    ? Unless<New, new (...args: Args) => Instance, "refuses an argument or makes another type">
    : Unless<New, Old, "has another type">;

type Unless<Type, Wanted, Sentence> = [Type] extends [Wanted] ? never : Sentence;

/** Finds missing members at any depth. An assignment does not notice when an optional one is gone. */
export type Lost<Old, New, Path extends string> = unknown extends Old | New ? never : LostIn<NonNullable<Old>, NonNullable<New>, Path>;

type LostIn<Old, New, Path extends string> = [Old] extends [string | number | boolean | Date | AbortSignal | void]
  ? never
  : [Old, New] extends [Signature<infer OldArgs, infer OldResult>, Signature<infer NewArgs, infer NewResult>]
    ? LostArguments<Required<OldArgs>, Required<NewArgs>, Path> | Lost<OldResult, NewResult, `${Path}.result`>
    : [AsGenerator<Old>, AsGenerator<New>] extends [Container<infer OldPart>, Container<infer NewPart>]
      ? Lost<OldPart, NewPart, Path>
      : [Old] extends [object]
        ? LostMembers<Old, New, keyof Old & string, Path>
        : never;

type Signature<Args extends unknown[], Result> = ((...args: Args) => Result) | (new (...args: Args) => Result);
type Container<Part> = Promise<Part> | AsyncGenerator<Part> | readonly Part[];

/** A generator that can also be awaited is compared only by what it yields. */
type AsGenerator<Type> = Type extends AsyncGenerator<infer Row> ? AsyncGenerator<Row> : Type;

type LostArguments<Old, New, Path extends string> = LostMembers<Old, New, keyof Old & `${number}`, `${Path}.arguments`>;

type LostMembers<Old, New, Name extends keyof Old & string, Path extends string> = Name extends keyof New
  ? Lost<Old[Name], New[Name], `${Path}.${Name}`>
  : `has lost ${Path}.${Name}`;
