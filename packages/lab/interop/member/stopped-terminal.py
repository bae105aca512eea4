"""Becomes a command on a terminal whose output somebody has stopped with Ctrl-S."""
import os
import sys
import termios

terminal, end = os.openpty()
termios.tcflow(end, termios.TCOOFF)
# The terminal lives as long as the command does.
os.set_inheritable(terminal, True)
for descriptor in range(3):
    os.dup2(end, descriptor)
os.execvp(sys.argv[1], sys.argv[1:])
