#include "tools/cli/input.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tools/text/converter.h"

enum { BLOCK = 1 << 16 };

bool input_is_standard(const char *path)
{
    return strcmp(path, "-") == 0;
}

int input_new_file(void)
{
    const char *folder = getenv("TMPDIR");
    if (!folder) folder = "/var/tmp";
    const int file = open(folder, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    if (file >= 0) return file;
    char name[4096];
    if (snprintf(name, sizeof name, "%s/mycel-XXXXXX", folder) >= (int)sizeof name) return -1;
    const int named = mkostemp(name, O_CLOEXEC);
    if (named >= 0) unlink(name);
    return named;
}

bool input_copy(int from, int to)
{
    char block[BLOCK];
    for (;;) {
        const ssize_t got = read(from, block, sizeof block);
        if (got < 0 && errno == EINTR) continue;
        if (got <= 0) return got == 0;
        for (ssize_t at = 0; at < got;) {
            const ssize_t n = write(to, block + at, (size_t)(got - at));
            if (n < 0 && errno != EINTR) return false;
            if (n > 0) at += n;
        }
    }
}

bool input_same(const char *a, const char *b)
{
    static char x[BLOCK], y[BLOCK];
    FILE *one = fopen(a, "re"), *other = fopen(b, "re");
    bool same = one && other;
    for (size_t n = 1; same && n > 0;) {
        n = fread(x, 1, sizeof x, one);
        same = fread(y, 1, sizeof y, other) == n && memcmp(x, y, n) == 0;
    }
    if (one) fclose(one);
    if (other) fclose(other);
    return same;
}

// Nobody may be at a pipe's other end: opening one doesn't wait for them, reading does.
static int open_named(const char *path)
{
    struct stat st;
    const int file = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (file >= 0 && fstat(file, &st) == 0 && S_ISFIFO(st.st_mode)) fcntl(file, F_SETFL, O_RDONLY);
    return file;
}

int input_open(const char *path)
{
    struct stat st;
    if (!input_is_standard(path)) return open_named(path);
    // A file that is read from its begin serves as it is.
    if (fstat(STDIN_FILENO, &st) == 0 && S_ISREG(st.st_mode) && lseek(STDIN_FILENO, 0, SEEK_CUR) == 0)
        return fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 3);
    const int file = input_new_file();
    if (file < 0 || (input_copy(STDIN_FILENO, file) && lseek(file, 0, SEEK_SET) == 0)) return file;
    const int number = errno;
    close(file);
    errno = number;
    return -1;
}

char *input_text(size_t most)
{
    char *text = malloc(most + 2);
    const size_t size = text ? fread(text, 1, most + 1, stdin) : 0;
    if (!text || ferror(stdin) || size > most || memchr(text, '\0', size)) {
        free(text);
        return NULL;
    }
    text[size] = '\0';
    if (size && text[size - 1] == '\n') text[size - 1] = '\0';
    return text;
}

bool input_read_token(const char *word, char *out, size_t room)
{
    size_t size;
    if (strcmp(word, "-") != 0) {
        size = (size_t)snprintf(out, room, "%s", word);
    } else {
        size = fread(out, 1, room - 1, stdin);
        if (!converter_settle(out, &size, room - 1))
            fprintf(stderr, "mycel: the invitation is " CONVERTER_MISSING "\n", "UTF-16");
        out[size] = '\0';
    }
    return out[strspn(out, " \t\r\n")] && size < room - 1;
}
