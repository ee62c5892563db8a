// Input files named on the command line, with '-' for standard input.
#ifndef TOOLS_CLI_INPUT_H
#define TOOLS_CLI_INPUT_H

#include <stdbool.h>
#include <stddef.h>

bool input_is_standard(const char *path);  // "-"

// Opens a file for reading, always seekable: data from a pipe is first copied to an unnamed file. -1 with errno.
int input_open(const char *path);
// Creates an unnamed file in $TMPDIR or /var/tmp, which is on a disk. -1 with errno.
int input_new_file(void);
// Copies a whole file into another. False with errno.
bool input_copy(int from, int to);
// Whether two files have the same bytes; false if one can't be read.
bool input_same(const char *one, const char *other);

// Reads standard input as a text of at most `most` bytes, without the final newline; the caller frees it. NULL: it is
// longer, or can't be read.
char *input_text(size_t most);
// The text that holds a token, as given or in standard input for "-". False when there is none or it is too long.
bool input_read_token(const char *word, char *out, size_t room);

#endif
