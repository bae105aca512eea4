/** Loads another instance of a source file, so that a test may change what the file keeps for the whole process. */
import { randomUUID } from 'node:crypto';

/** @param path relative to the package's source folder */
export function freshModule<Module>(path: string): Promise<Module> {
  return import(new URL(`../../src/${path}?${randomUUID()}`, import.meta.url).href);
}
