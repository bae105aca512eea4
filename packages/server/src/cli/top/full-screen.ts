/** The terminal's alternate screen. What was on the terminal comes back when it closes. */

/** Also hides the cursor and turns off the wrapping of lines. */
const ENTER = '\x1b[?1049h\x1b[?25l\x1b[?7l';
const LEAVE = '\x1b[?7h\x1b[?25h\x1b[?1049l';
const HOME_AND_CLEAR = '\x1b[H\x1b[J';
/** With Ctrl-C and Ctrl-D, which are plain bytes in raw mode. */
const QUIT_KEYS = ['q', '\x03', '\x04'];

export class FullScreen {
  private readonly quitting = new AbortController();
  readonly quit = this.quitting.signal;
  private linesOf: (columns: number) => readonly string[] = () => [];

  constructor() {
    process.stdout.on('resize', this.draw).write(ENTER);
    process.stdin.setRawMode(true).on('data', this.pressed).resume();
    process.on('exit', this.close);
  }

  /** `linesOf` is called again when the size of the terminal changes. */
  show(linesOf: (columns: number) => readonly string[]): void {
    this.linesOf = linesOf;
    this.draw();
  }

  readonly close = (): void => {
    process.off('exit', this.close);
    process.stdin.setRawMode(false).off('data', this.pressed).pause();
    process.stdout.off('resize', this.draw).write(LEAVE);
  };

  private readonly draw = (): void => {
    // The terminal of a container may report a size of 0.
    const { columns, rows } = process.stdout;
    process.stdout.write(
      HOME_AND_CLEAR +
        this.linesOf(columns || 80)
          .slice(0, rows || 24)
          .join('\n'),
    );
  };

  private readonly pressed = (keys: Buffer): void => {
    if (QUIT_KEYS.some((key) => keys.includes(key))) this.quitting.abort();
  };
}
