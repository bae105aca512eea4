/** The replicated state of the booking service. It uses no clock and no I/O, so every member computes the same. */
import { byType } from 'synod-consensus';

const SEATS = 1_000;

export class Booking {
  readonly id: number;
  readonly seat: number;
  readonly guest: string;
  readonly heldUntil: Date;
  state: 'held' | 'confirmed' | 'released' = 'held';

  constructor({ id, seat, guest, heldUntil }: Pick<Booking, 'id' | 'seat' | 'guest' | 'heldUntil'>) {
    this.id = id;
    this.seat = seat;
    this.guest = guest;
    this.heldUntil = heldUntil;
  }

  hasExpired(time: number): boolean {
    return this.state === 'held' && this.heldUntil.getTime() <= time;
  }
}

class Hall {
  readonly bySeat = new Map<number, Booking>();

  get bookings(): Booking[] {
    return [...this.bySeat.values()];
  }

  find(id: number): Booking | undefined {
    return this.bookings.find((booking) => booking.id === id);
  }

  freeSeat(): number | undefined {
    for (let seat = 1; seat <= SEATS; seat++) if (!this.bySeat.has(seat)) return seat;
    return undefined;
  }

  release(booking: Booking): Booking {
    this.bySeat.delete(booking.seat);
    booking.state = 'released';
    return booking;
  }
}

export function hallMachine() {
  let hall = new Hall();
  return {
    // Their instances keep their class in snapshots and results.
    valueClasses: { Booking, Hall },
    // A refusal is a result, not an error. `index` and `time` are the same at every member.
    apply: byType({
      hold({ guest, holdMs }: { guest: string; holdMs: number }, { index, time }) {
        const seat = hall.freeSeat();
        if (seat === undefined) return 'soldOut';
        const booking = new Booking({ id: index, seat, guest, heldUntil: new Date(time + holdMs) });
        hall.bySeat.set(seat, booking);
        return booking;
      },
      confirm({ id }: { id: number }, { time }) {
        const booking = hall.find(id);
        if (booking === undefined || booking.hasExpired(time)) return 'notHeld';
        booking.state = 'confirmed';
        return booking;
      },
      expire: (_, { time }) =>
        hall.bookings.filter((booking) => booking.hasExpired(time)).map((booking) => hall.release(booking)),
    }),
    read: byType({ bookings: () => hall.bookings }),
    save: () => hall,
    load(saved: Hall) {
      hall = saved;
    },
  };
}
