/** Recomputes from the rows of the file store what it keeps as counters (F14), and checks that names form a tree (F15). */
import type { FileTables } from '@synod/coordination/files/state/file-tables.ts';
import { NUMBER_BYTES, numberIn, numberKey } from '@synod/coordination/files/state/row-keys.ts';
import type { TypedRows } from '@synod/coordination/files/state/typed-rows.ts';
import { require } from '../model/rule-broken.ts';

export function auditRows(tables: FileTables): void {
  auditShape(tables);
  for (const { id, name } of valuesOf(tables.buckets)) {
    sumFolder(tables, id);
    const parts = valuesOf(tables.uploads, numberKey(id)).flatMap(({ uploadId }) =>
      valuesOf(tables.uploadedParts, numberKey(Number.parseInt(uploadId, 16))),
    );
    const versions = valuesOf(tables.versions, numberKey(id)).map(({ file }) => file);
    equal(
      `kept bytes of ${name}`,
      tables.keptBytes.get(numberKey(id)) ?? 0,
      totalSize([...parts, ...versions]),
    );
  }
  auditParts(tables);
  auditBlobs(tables);
  equal(
    'rows of the history',
    valuesOf(tables.trash).length + valuesOf(tables.pinned).length,
    valuesOf(tables.history).length,
  );
}

function auditShape(tables: FileTables): void {
  const reached = new Set<number>();
  const visit = (folder: number): void => {
    if (folder === 0) return;
    require(!reached.has(folder), 'F15', () => `folder ${folder} has two names`);
    reached.add(folder);
    for (const row of valuesOf(tables.names, numberKey(folder))) visit(row.folder);
  };
  for (const { id } of valuesOf(tables.buckets)) visit(id);
  for (const { ownedFolder } of valuesOf(tables.trash)) visit(ownedFolder);
  for (const [key] of [...tables.names.scan(), ...tables.folders.scan()])
    require(reached.has(numberIn(key, 0)), 'F15', () => `no path leads to folder ${numberIn(key, 0)}`);
}

/** @returns the files below it */
function sumFolder(tables: FileTables, parent: number): { size: number }[] {
  return valuesOf(tables.names, numberKey(parent)).flatMap(({ file, folder }) => {
    if (file !== undefined) return [file];
    const files = sumFolder(tables, folder);
    const sums = tables.folders.get(numberKey(folder));
    equal(`files of folder ${folder}`, sums?.files, files.length);
    equal(`bytes of folder ${folder}`, sums?.bytes, totalSize(files));
    return files;
  });
}

function auditParts(tables: FileTables): void {
  const files = [...valuesOf(tables.names), ...valuesOf(tables.history), ...valuesOf(tables.versions)];
  const parts = [...files.flatMap(({ file }) => file?.parts ?? []), ...valuesOf(tables.uploadedParts)];
  const references = new Map<number, number>();
  for (const { id } of parts) references.set(id, (references.get(id) ?? 0) + 1);
  const unnamed = new Set(Array.from(tables.unnamedParts.scan(), ([key]) => numberIn(key, -NUMBER_BYTES)));
  const stored = new Set(
    [...tables.extents.scan(), ...tables.inlineParts.scan()].map(([key]) => numberIn(key, 0)),
  );
  for (const { id, size } of parts)
    require(size === 0 || stored.has(id), 'F12', () => `part ${id} has a name and no data`);
  for (const id of stored)
    equal(
      `references to part ${id}`,
      unnamed.has(id) ? 0 : 1 + (tables.sharedParts.get(numberKey(id)) ?? 0),
      references.get(id) ?? 0,
    );
}

function auditBlobs(tables: FileTables): void {
  const { length } = valuesOf(tables.blobs);
  equal('extents', valuesOf(tables.extents).length, length);
  equal('placed blobs', valuesOf(tables.placed).length, length);
  for (const [holders, placement] of tables.placements.scan()) {
    const blobs = Array.from(tables.placed.scan(holders), ([id]) => tables.blobs.get(id)!);
    const fitting = blobs.filter(({ have }) => `${have.toSorted((a, b) => a - b)}` === `${placement.have}`);
    equal(`blobs on ${placement.have}`, placement.blobs, fitting.length);
    equal(`bytes on ${placement.have}`, placement.bytes, totalSize(blobs));
  }
}

function equal(what: string, counted: number | undefined, summed: number): void {
  require(counted === summed, 'F14', () =>
    `${what}: the state counts ${counted}, and the rows give ${summed}`);
}

function valuesOf<Value>(rows: TypedRows<Value>, prefix = ''): Value[] {
  return Array.from(rows.scan(prefix), ([, value]) => value);
}

function totalSize(items: readonly { size: number }[]): number {
  return items.reduce((sum, { size }) => sum + size, 0);
}
