#include "llm/node/documents/embedding_files.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

enum { NAME_SIZE = 16 + 2 * CORE_HASH_SIZE, KEEP_S = 30 * 24 * 3600 };
static const char folder[] = "documents";

static void name_of(char out[NAME_SIZE], const struct core_hash *documents)
{
    char text[2 * CORE_HASH_SIZE + 1];
    hex_encode(text, documents->bytes, CORE_HASH_SIZE);
    snprintf(out, NAME_SIZE, "%s/%s", folder, text);
}

static void remove_old(const struct home *home)
{
    char path[HOME_PATH_SIZE + 256];
    home_file(home, folder, path);
    DIR *dir = opendir(path);
    for (struct dirent *e; dir && (e = readdir(dir));) {
        struct stat file;
        if (e->d_name[0] == '.' || fstatat(dirfd(dir), e->d_name, &file, AT_SYMLINK_NOFOLLOW)) continue;
        if (S_ISREG(file.st_mode) && file.st_mtime + KEEP_S < time(NULL)) unlinkat(dirfd(dir), e->d_name, 0);
    }
    if (dir) closedir(dir);
}

bool embedding_files_read(const struct home *home, const struct embeddings_origin *of, uint32_t count,
                          struct packed_embeddings *out)
{
    char name[NAME_SIZE], path[HOME_PATH_SIZE + 256];
    uint8_t *bytes;
    size_t size;
    name_of(name, &of->documents);
    const size_t limit = EMBEDDINGS_HEAD + (size_t)count * EMBEDDING_WIDTH_MAX + CORE_HASH_SIZE;
    if (home_read(home, name, limit, &bytes, &size)) return false;
    bool good = !packed_embeddings_read(out, of, (struct slice){bytes, size});
    free(bytes);
    if (good && out->count != count) {
        packed_embeddings_close(out);
        good = false;
    }
    home_file(home, name, path);
    if (good) utimensat(AT_FDCWD, path, NULL, 0);  // it is in use
    return good;
}

void embedding_files_write(const struct home *home, const struct embeddings_origin *of,
                           const struct packed_embeddings *e)
{
    char name[NAME_SIZE];
    const size_t size = packed_embeddings_size(e);
    uint8_t *bytes = malloc(size);
    if (!bytes) return;
    struct writer w = writer_over(bytes, size);
    packed_embeddings_write(e, of, &w);
    name_of(name, &of->documents);
    remove_old(home);
    if (home_write(home, name, (struct slice){bytes, w.size})) home_remove(home, name);
    free(bytes);
}
