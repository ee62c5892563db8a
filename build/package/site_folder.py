"""Prints the folder in which this Python reads the .pth file of a mycel in PREFIX, or fails. install.sh calls it.

    python3 site_folder.py PREFIX
"""
import os
import site
import sys
import sysconfig

OLDEST = (3, 10)

if sys.version_info < OLDEST:
    sys.exit(1)
is_for_all_users = os.getuid() == 0 and os.path.normpath(sys.argv[1]) == "/usr/local"
is_virtual = sys.prefix != sys.base_prefix
print(sysconfig.get_path("purelib") if is_for_all_users or is_virtual else site.getusersitepackages())
