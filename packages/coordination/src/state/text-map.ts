/**
 * A Map and a Set for texts whose length a client chooses. V8 hashes a long string by its length alone, so its own Map compares such a
 * key with all others of that length. Here a long text is found by binary search, and an object stands for it in the Map. Iteration
 * keeps the order of insertion.
 */

/** V8 hashes the characters of strings up to this length. */
const HASHED_LENGTH_MAX = 16_383;

interface LongText<Text> {
  readonly text: Text;
}

/** Stands for a long text that is not there. */
const ABSENT = { text: '' } as LongText<never>;

export class TextMap<Text extends string, Value> {
  private readonly byHandle = new Map<Text | LongText<Text>, Value>();
  /** Ascending. Undefined until needed. */
  private long: LongText<Text>[] | undefined = undefined;

  get size(): number {
    return this.byHandle.size;
  }

  get(text: Text): Value | undefined {
    return this.byHandle.get(text.length <= HASHED_LENGTH_MAX ? text : this.find(text));
  }

  has(text: Text): boolean {
    return this.byHandle.has(text.length <= HASHED_LENGTH_MAX ? text : this.find(text));
  }

  set(text: Text, value: Value): this {
    this.byHandle.set(text.length <= HASHED_LENGTH_MAX ? text : this.enter(text), value);
    return this;
  }

  delete(text: Text): boolean {
    if (text.length <= HASHED_LENGTH_MAX) return this.byHandle.delete(text);
    const place = this.placeOf(text);
    return this.long?.[place]?.text === text && this.byHandle.delete(this.long.splice(place, 1)[0]!);
  }

  clear(): void {
    this.byHandle.clear();
    this.long = undefined;
  }

  *keys(): Generator<Text, undefined> {
    for (const handle of this.byHandle.keys()) yield typeof handle === 'string' ? handle : handle.text;
  }

  values(): MapIterator<Value> {
    return this.byHandle.values();
  }

  *[Symbol.iterator](): Generator<[Text, Value], undefined> {
    for (const entry of this.byHandle)
      yield typeof entry[0] === 'string' ? (entry as [Text, Value]) : [entry[0].text, entry[1]];
  }

  private find(text: Text): LongText<Text> {
    const found = this.long?.[this.placeOf(text)];
    return found?.text === text ? found : ABSENT;
  }

  private enter(text: Text): LongText<Text> {
    const place = this.placeOf(text);
    this.long ??= [];
    if (this.long[place]?.text !== text) this.long.splice(place, 0, { text });
    return this.long[place]!;
  }

  /** The number of long texts before this one. */
  private placeOf(text: Text): number {
    let low = 0;
    for (let high = this.long?.length ?? 0; low < high; ) {
      const middle = (low + high) >>> 1;
      if (this.long![middle]!.text < text) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

export class TextSet<Text extends string> {
  private readonly texts = new TextMap<Text, true>();

  get size(): number {
    return this.texts.size;
  }

  has(text: Text): boolean {
    return this.texts.has(text);
  }

  add(text: Text): this {
    this.texts.set(text, true);
    return this;
  }

  delete(text: Text): boolean {
    return this.texts.delete(text);
  }

  clear(): void {
    this.texts.clear();
  }

  [Symbol.iterator](): Generator<Text, undefined> {
    return this.texts.keys();
  }
}
