#include "tools/cluster/program_archive.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <libgen.h>
#include <limits.h>
#include <link.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/mycel.h"
#include "core/hash.h"
#include "core/library.h"
#include "node/job/mount/programs.h"
#include "node/folder_glob.h"
#include "tools/doctor/tar.h"

enum { NAME_SIZE = 100 };

struct packing {
    FILE *out;
    enum core_err err;
    const char *failed;
};

// The loader searches an RPATH for the libraries' own dependencies, too, but Zig's linker writes only RUNPATH.
static void widen_search_path(uint8_t *program)
{
    const ElfW(Ehdr) *header = (const void *)program;
    const ElfW(Phdr) *segments = (const void *)(program + header->e_phoff);
    for (const ElfW(Phdr) *s = segments; s < segments + header->e_phnum; s++)
        for (ElfW(Dyn) *entry = (void *)(program + s->p_offset); s->p_type == PT_DYNAMIC && entry->d_tag; entry++)
            if (entry->d_tag == DT_RUNPATH) entry->d_tag = DT_RPATH;
}

// `hash`: for the program; NULL for a library.
static void add_file(struct packing *p, const char *path, const char *name, struct core_hash *hash)
{
    struct stat st;
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    const bool is_open = fd >= 0 && fstat(fd, &st) == 0;
    const size_t mapped = is_open && st.st_size ? (size_t)st.st_size : 1;  // an empty file can't be mapped as such
    void *bytes = is_open ? mmap(NULL, mapped, PROT_READ | PROT_WRITE, MAP_PRIVATE, fd, 0) : MAP_FAILED;
    if (bytes == MAP_FAILED) {
        p->err = core_error_from_errno(errno);
        p->failed = path;
    } else {
        if (hash) widen_search_path(bytes);
        tar_add(p->out, name, bytes, (size_t)st.st_size, 0);
        if (hash) *hash = hash_bytes(bytes, (size_t)st.st_size);
        munmap(bytes, mapped);
    }
    if (fd >= 0) close(fd);
}

// These work only with the loader and the configuration of their own machine.
static bool is_of_glibc(const char *name)
{
    static const char *const prefixes[] = {"ld-",        "libc.so",  "libm.so",    "libmvec.so",
                                           "libdl.so",   "librt.so", "libutil.so", "libresolv.so",
                                           "libpthread", "libnss_",  "libanl.so"};
    for (size_t i = 0; i < sizeof prefixes / sizeof *prefixes; i++)
        if (strncmp(name, prefixes[i], strlen(prefixes[i])) == 0) return true;
    return false;
}

static int add_library(struct dl_phdr_info *info, size_t size, void *context)
{
    (void)size;
    struct packing *p = context;
    const char *slash = strrchr(info->dlpi_name, '/');
    char name[NAME_SIZE];
    if (slash && !is_of_glibc(slash + 1) && snprintf(name, sizeof name, "spare%s", slash) < NAME_SIZE)
        add_file(p, info->dlpi_name, name, NULL);
    return p->err != CORE_ERR_OK;
}

// Adds the matches of `pattern` in `folder` to the archive's folder `into`.
static void add_matches(struct packing *p, const char *folder, const char *pattern, const char *into)
{
    static char failed[PATH_MAX];
    char name[NAME_SIZE];
    glob_t files;
    (void)folder_glob(folder, pattern, &files);
    for (size_t i = 0; i < files.gl_pathc && !p->err; i++) {
        if (snprintf(name, sizeof name, "%s%s", into, files.gl_pathv[i] + strlen(folder)) < NAME_SIZE)
            add_file(p, files.gl_pathv[i], name, NULL);
        if (p->err && snprintf(failed, sizeof failed, "%s", p->failed) > 0) p->failed = failed;
    }
    globfree(&files);
}

// The Python package with its library and cloudpickle, and the examples, if they lie beside this program: in an
// archive, Debian's package, a wheel, or a build of the source. On a host they lie as in an archive.
static void add_companions(struct packing *p)
{
    char program[PATH_MAX];
    glob_t library = {0}, package = {0};
    if (!realpath("/proc/self/exe", program)) return;
    const char *prefix = dirname(dirname(program));
    add_matches(p, prefix, "share/mycel/examples/{kernels,ranks}/*.*", ".");
    if (folder_glob(prefix, "lib/{,*-linux-gnu/,python3*/*-packages/mycel/}libmycel.so.1", &library) &&
        folder_glob(prefix, PROGRAM_PYTHON_PACKAGE, &package)) {
        add_matches(p, dirname(library.gl_pathv[0]), "libmycel.so.1", "lib");
        add_matches(p, dirname(package.gl_pathv[0]),
                    "{mycel/{,*/,*/*/}*.py,cloudpickle/*.py,cloudpickle-*.dist-info/{METADATA,RECORD}}",
                    "lib/mycel/python");
        tar_add(p->out, "lib/mycel/python/mycel/VERSION", MYCEL_VERSION, strlen(MYCEL_VERSION), 0);
    }
    globfree(&library);
    globfree(&package);
}

enum core_err program_archive_make(struct program_archive *a, const char **failed)
{
    struct core_hash hash = {0};
    *a = (struct program_archive){0};
    *failed = "/proc/self/exe";
    struct packing p = {.out = open_memstream(&a->data, &a->size), .failed = *failed};
    if (!p.out) return CORE_ERR_NO_MEMORY;
    // A peer opens these when it needs them. They stay open, since the command ends soon.
    (void)library_open("libmicrohttpd.so.12", "MHD_start_daemon");
    (void)library_open("libseccomp.so.2", "seccomp_init");
    (void)folder_has_library();
    add_file(&p, *failed, "bin/mycel", &hash);
    if (!p.err) dl_iterate_phdr(add_library, &p);
    if (!p.err) add_companions(&p);
    tar_end(p.out);
    const bool whole = !ferror(p.out);
    if ((fclose(p.out) || !whole) && !p.err) p.err = CORE_ERR_NO_MEMORY;
    hex_encode(a->name, hash.bytes, sizeof a->name / 2);
    *failed = p.failed;
    return p.err;
}

void program_archive_close(struct program_archive *a)
{
    free(a->data);
    *a = (struct program_archive){0};
}
