"""What systemd does for a unit of Type=notify: binds the socket of that name and says which messages come. `@`: an abstract one."""
import array
import socket
import sys

name = sys.argv[1]
server = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
server.bind("\0" + name[1:] if name.startswith("@") else name)
print("bound", flush=True)
while True:
    message, ancillary, _, _ = server.recvmsg(4096, socket.CMSG_SPACE(4))
    # The sender of BARRIER=1 waits until the descriptor that comes with it is closed.
    for _, kind, data in ancillary:
        if kind == socket.SCM_RIGHTS:
            for descriptor in array.array("i", data):
                socket.close(descriptor)
    print(message.decode().replace("\n", " "), flush=True)
