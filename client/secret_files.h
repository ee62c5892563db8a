// Secret files: the files and folders that stay behind when a folder is sent or stored. The command line and the Python
// package both ask here (docs/files.md). It guards against mistakes, not against a user who disguises
// a key. Any thread.
//
// A secret is known by its name, such as .env, or by its place, which a lent folder hides (core/secret_places.def). A
// sender reads every file anyway, so it also recognises keys, cluster files and homes by their content, under any name.
//
// libmycel exports the functions for the Python package; they may change with each release.
#ifndef CLIENT_SECRET_FILES_H
#define CLIENT_SECRET_FILES_H

#include <stdbool.h>
#include <stddef.h>

// Decompresses the beginning of an open gzip file, since libmycel has no zlib. Returns the number of bytes in `out`.
typedef size_t secret_gunzip_fn(int fd, char *out, size_t capacity);

// Describes the secret at `path`, to follow "it holds": "a peer's secret key". NULL: it is none, or can't be read. A
// link is one if it leads to a secret, or into one. An ordinary file costs one read of 4 KiB at most.
const char *mycel_secret_describe(const char *path, secret_gunzip_fn *gunzip);

// The two halves of that, for a job's mounts, whose hosts may make files with such names. A name without a leading dot
// counts only for a file.
bool mycel_secret_is_name(const char *name);
const char *mycel_secret_describe_content(const char *path, secret_gunzip_fn *gunzip);

// True for .env and .env.*, except for templates. They hold settings, so a program that lacks one goes on with others.
bool mycel_secret_is_dotenv(const char *name);

#endif
