// Device link: the step that joins the kernels, __device__ functions and variables of files compiled with -rdc.
//
// Such an object has its module, as Clang gave it, in a record behind its unit. The link finds the records in objects
// and archives, lets Clang join the modules, and writes one unit for all. The object with that unit defines
// mycel_device_link_IDENTITY for each file, by which the file registers its kernels there (device/whole.inc). A file
// that needs no other also runs without a device link, with its own unit.
//
//   record   marker | identity | '1' if it needs others, or '0' | its source's path, NUL | its module, NUL
#include "tools/cc/cc.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "hip/user/compiler/whole.h"
#include "hip/user/passes/unit.h"
#include "tools/cli/verbs.h"

static const char marker[] = "\x7fmycel relocatable module 1";  // with its NUL

struct records {
    struct cc_words identities, paths, modules;
    bool needs_link;
};

void cc_write_module(FILE *to, const struct cc_source *s, struct slice module)
{
    fprintf(to, "%s%c%s%d%s%c%s%c", marker, 0, s->identity, s->needs_others, s->path, 0, (const char *)module.data, 0);
}

// A file that can't be read is the linker's to report.
static void find_records(struct records *r, const char *path)
{
    struct slice file = {0};
    if (cc_fits(basename(path), "*.so") || !cc_read(path, &file)) return;
    const char *at = (const char *)file.data, *end = at + file.size;
    while ((at = memmem(at, (size_t)(end - at), marker, sizeof marker))) {
        at += sizeof marker;
        const char *module = at + strlen(at) + 1;
        char identity[CC_IDENTITY_SIZE + 1];
        if (strspn(at, "0123456789abcdef") <= CC_IDENTITY_SIZE || module >= end) continue;
        snprintf(identity, sizeof identity, "%.*s", CC_IDENTITY_SIZE, at);
        if (cc_contains(&r->identities, identity)) continue;
        cc_add(&r->identities, "%s", identity);
        cc_add(&r->paths, "%s", at + CC_IDENTITY_SIZE + 1);
        cc_add(&r->modules, "%s", module);
        r->needs_link |= at[CC_IDENTITY_SIZE] == '1' || r->modules.count > 1;
    }
    cc_release(&file);
}

// As the linker looks for -lNAME in the folders of -L. A shared library has had its own device link.
static void search_library(struct records *r, const struct cc_words *inputs, const char *name)
{
    char path[PATH_MAX];
    for (size_t i = 0; i < inputs->count; i++) {
        const char *folder = inputs->all[i] + 2;
        if (!cc_fits(inputs->all[i], "-L*")) continue;
        snprintf(path, sizeof path, "%s/lib%s.so", folder, name);
        if (!access(path, R_OK)) return;
        snprintf(path, sizeof path, *name == ':' ? "%s/%s" : "%s/lib%s.a", folder, name + (*name == ':'));
        if (access(path, R_OK)) continue;
        find_records(r, path);
        return;
    }
}

// Clang links only bitcode, and only to a source, which is empty here.
static bool join_modules(const struct cc_build *b, const struct records *r, struct slice *whole)
{
    struct cc_words link = cc_clang(b, "-x hip --offload-arch=gfx900 -nogpuinc -nogpulib " WHOLE_DEVICE
                                       " -Xclang -fgpu-rdc -S -emit-llvm -o - /dev/null");
    char path[PATH_MAX];
    bool done = true;
    for (size_t i = 0; i < r->modules.count && done; i++) {
        snprintf(path, sizeof path, "%s/%zu.ll", b->tools.folder, i);
        struct cc_words c = cc_clang(b, "--target=amdgcn-amd-amdhsa -mcpu=gfx900 -nogpulib -w -O0 -Xclang "
                                        "-disable-llvm-passes -fno-discard-value-names -c -emit-llvm");
        cc_add(&c, "%s", path);
        cc_add(&c, "-o%s.bc", path);
        done = cc_save(b, path, (struct slice){(const uint8_t *)r->modules.all[i], strlen(r->modules.all[i])}) &&
               cc_run(b, &c, NULL, NULL);
        cc_free(&c);
        cc_add_split(&link, "-Xclang -mlink-bitcode-file -Xclang", " ");
        cc_add(&link, "%s.bc", path);
    }
    done = done && cc_run(b, &link, whole, NULL);
    cc_free(&link);
    return done;
}

static bool link_unit(const struct cc_build *b, const struct records *r, struct slice *unit)
{
    struct cc_words modules = {0};
    const struct unit_origin origin = {r->paths.all[0], b->call->program, b->tools.clang, cc_note_module, &modules};
    struct slice whole = {0};
    char why[KERNEL_WHY_SIZE];
    const bool joined = join_modules(b, r, &whole);
    const bool linked = joined && !unit_write(whole, &origin, unit, why) &&
                        cc_try_indirect_calls(&modules, origin.file, why, sizeof why);
    cc_free(&modules);
    if (joined && !linked) fprintf(stderr, "%s\n", why);
    cc_release(&whole);
    return linked || cc_fail(b, "the device link failed. Each __device__ function and variable needs one definition, "
                                "in a file that is compiled with -rdc=true, -dc or -fgpu-rdc");
}

// The names are weak, since a program's last link joins the files again, although it may get an object of -dlink.
static void write_source(FILE *to, const struct records *r, struct slice unit)
{
    fputs("typedef int mycel_device_link;\n", to);
    if (!unit.size) return;
    fputs("void *mycel_host_register(const void *);\nstatic const char unit[] __attribute__((aligned(16))) = \"", to);
    for (size_t i = 0; i < unit.size; i++) fprintf(to, "\\%o", unit.data[i]);
    fputs("\";\nstatic void *once(void) { static void *u; return u ? u : (u = mycel_host_register(unit)); }\n", to);
    for (size_t i = 0; i < r->identities.count; i++)
        fprintf(to,
                "__attribute__((weak, visibility(\"hidden\"))) void *mycel_device_link_%s(void) { return once(); }\n",
                r->identities.all[i]);
}

static bool write_object(const struct cc_build *b, const struct records *r, struct slice unit, const char *object)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/device_link.c", b->tools.folder);
    FILE *to = fopen(path, "we");
    if (to) write_source(to, r, unit);
    const bool is_whole = to && !ferror(to);
    if (!to || fclose(to) || !is_whole) return cc_fail(b, "can't write the kernels to a temporary file");
    struct cc_words c = cc_clang(b, "-w -fPIC -c");
    cc_add(&c, "%s", path);
    cc_add(&c, "-o%s", object);
    return cc_run(b, &c, NULL, NULL);
}

bool cc_link_device(const struct cc_build *b, const struct cc_words *inputs, const char *object, bool *is_needed)
{
    struct records r = {0};
    struct slice unit = {0};
    for (size_t i = 0; i < inputs->count; i++) {
        if (*inputs->all[i] != '-') find_records(&r, inputs->all[i]);
        if (cc_fits(inputs->all[i], "-l*")) search_library(&r, inputs, inputs->all[i] + 2);
    }
    if (is_needed) *is_needed = r.needs_link;
    bool done = !(r.identities.failed || r.paths.failed || r.modules.failed) || cc_fail(b, "out of memory");
    if (done && r.needs_link) done = link_unit(b, &r, &unit);
    if (done && (r.needs_link || !is_needed)) done = write_object(b, &r, unit, object);
    cc_release(&unit);
    cc_free(&r.identities);
    cc_free(&r.paths);
    cc_free(&r.modules);
    return done;
}
