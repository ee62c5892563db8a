#!/bin/sh
# Sets up the mount namespace of workstation.py, and keeps it until its input ends: workstation.sh FOLDER [ROCR ZIG]
# FOLDER has the workstation's files. Its file `nodes` has a line "NAME MAJOR MINOR" for each further device file.
set -eu
folder=$1

mount -t tmpfs -o mode=755 none /mnt
(cd /dev && cp -a null zero full random urandom tty fd stdin stdout stderr /mnt)
mkdir -m 1777 /mnt/shm
mkdir /mnt/dri
while read -r name major minor; do mknod -m 666 "/mnt/$name" c "$major" "$minor"; done <"$folder/nodes"
mount --move /mnt /dev

mkdir /dev/shm/etc /dev/shm/work
mount -t overlay -o lowerdir=/etc,upperdir=/dev/shm/etc,workdir=/dev/shm/work none /etc
cp -r "$folder/etc/." /etc

for part in class bus devices/virtual; do mount --bind "$folder/sys/$part" "/sys/$part"; done
mount --bind "$folder/src" /usr/local/src
[ -z "${2:-}" ] || mount --bind "$2" /usr/local/src/rocr
[ -z "${3:-}" ] || mount --bind "$3" /usr/local/src/ziglang
mount --bind "$folder/bwrap" /usr/bin/bwrap

echo ready
read -r _ || true
