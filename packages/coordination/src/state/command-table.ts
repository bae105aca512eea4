/** The tags and the bytes of a module's commands, from one table by kind. */
import { type FieldCodec, fieldsOf } from '@synod/consensus/bytes/fields.ts';
import type { StateCommand, StateModule } from './state-module.ts';

type CodecsOf<Fields> = { readonly [Name in keyof Fields]-?: FieldCodec<Fields[Name]> };

type CommandTable<Command extends StateCommand> = {
  readonly [Kind in Command['kind']]: readonly [
    tag: number,
    fields: CodecsOf<Omit<Extract<Command, { kind: Kind }>, keyof StateCommand>>,
  ];
};

/** Tags and the order of fields are part of every log. */
export function commandTable<Command extends StateCommand>(
  name: Command['module'],
  table: CommandTable<Command>,
): Pick<StateModule<Command>, 'name' | 'tags' | 'write' | 'read'> {
  const rows = Object.entries<readonly [number, object]>(table).map(([kind, [tag, fields]]) => ({
    kind,
    tag,
    codec: fieldsOf<object>(fields),
  }));
  const byKind = new Map(rows.map((row) => [row.kind, row]));
  const byTag = new Map(rows.map((row) => [row.tag, row]));
  return {
    name,
    tags: [...byTag.keys()],
    write(writer, command) {
      const { tag, codec } = byKind.get(command.kind)!;
      writer.u8(tag);
      codec.write(writer, command);
    },
    read(reader, tag) {
      const { kind, codec } = byTag.get(tag)!;
      return Object.assign(codec.read(reader), { module: name, kind }) as Command;
    },
  };
}
