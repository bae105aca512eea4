/** What the capabilities of a witness share. */

/** For `prepare`: a witness would not serve this data, and the cluster may have no other copy. */
export function refuseOwnData(what: string, directory: string): never {
  throw new Error(
    `this member cannot become a witness, because it has ${what} in ${directory}. Start it with --witness=false and run "synod member remove", which lets it hand its data over. Then add the witness, with an empty data directory.`,
  );
}
