# Gives a disk its loop device, and removes the device and the mounts when its input ends. That also
# happens if the test is killed, so no test needs a handler for signals.
# usage: sh keep-device.sh FILE MOUNT_POINT
#
# The first line of input says that FILE is mounted. The answer is the path of the device.
file=$1
mount_point=$2

# Removing a mount point also ends the copies of its mount in other namespaces.
remove() {
  until rm --dir --force "$1" 2>/dev/null; do umount --lazy "$1" || return; done
}
trap 'remove "$file"; remove "$mount_point"' EXIT
trap '' PIPE

read -r _ || exit
device=$(losetup --find --show --direct-io=on "$file") || exit
# While the device is open, this only marks it. The kernel detaches it after its last user.
exec 3<"$device"
losetup --detach "$device"
remove "$file"
echo "$device"
read -r _
