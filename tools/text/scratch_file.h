// Temporary file without a name, for texts that are too large for memory. Any thread.
#ifndef TOOLS_TEXT_SCRATCH_FILE_H
#define TOOLS_TEXT_SCRATCH_FILE_H

// Opens one in $TMPDIR, /var/tmp or /tmp; -1 with errno.
int scratch_file_open(void);

#endif
