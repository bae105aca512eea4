/**
 * Consul's names of keys and the keyspace's. A setting puts all of Consul's keys below a prefix. Without one, both protocols use the same
 * names, and keys that Consul's paths cannot say are left out of its lists.
 */
import { ALL_AFTER, type Key, type KeySpan, key } from '@synod/coordination';
import { badRequest } from '../calls/consul-error.ts';

const utf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
const LEADING_SLASH = "invalid key name, keys should not begin with a '/'";
const ASCII = /^[\0-\x7f]*$/;
/** Also with an encoded slash, which some proxy may decode. */
const PARENT_FOLDER = /(^|\/|%2f)\.\.($|\/|%2f)/i;

export class KvNames {
  private readonly prefix: string;

  constructor(prefix: string) {
    this.prefix = latin1Of(prefix);
  }

  /** @throws ConsulError if Consul does not allow the name */
  keyOf(name: string): Key {
    if (name === '') throw badRequest('Missing key name');
    if (name.startsWith('/')) throw badRequest(LEADING_SLASH);
    if (PARENT_FOLDER.test(name)) throw badRequest('invalid key name, keys should not contain ".."');
    if (name.trim() !== name) throw badRequest('invalid key name, keys should not begin or end with a space');
    return this.fullKeyOf(name);
  }

  /** For any name. */
  fullKeyOf(name: string): Key {
    return key(this.prefix + latin1Of(name));
  }

  /** Undefined: Consul's clients cannot ask for this key. */
  nameOf(full: Key): string | undefined {
    const rest = full.slice(this.prefix.length);
    if (rest === '' || rest.startsWith('/')) return undefined;
    if (ASCII.test(rest)) return rest;
    try {
      return utf8.decode(Buffer.from(rest, 'latin1'));
    } catch {
      return undefined;
    }
  }

  /** The spans of all keys that begin like this. @throws ConsulError */
  below(start: string): readonly KeySpan[] {
    if (start.startsWith('/')) throw badRequest(LEADING_SLASH);
    const from = this.prefix + latin1Of(start);
    // Keys of other protocols that begin with a slash are no keys of Consul's, so they must not be deleted with them.
    if (start === '')
      return [
        { from: key(`${from}\0`), to: key(`${from}/`) },
        { from: key(`${from}0`), to: endOf(from) },
      ];
    return [{ from: key(from), to: endOf(from) }];
  }
}

function latin1Of(text: string): string {
  return ASCII.test(text) ? text : Buffer.from(text, 'utf8').toString('latin1');
}

/** The first key after all that begin with a prefix. */
export function endOf(prefix: string): Key {
  for (let length = prefix.length; length > 0; length--) {
    const last = prefix.charCodeAt(length - 1);
    if (last < 0xff) return key(prefix.slice(0, length - 1) + String.fromCharCode(last + 1));
  }
  return ALL_AFTER;
}
