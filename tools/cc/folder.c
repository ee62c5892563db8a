// The toolkit's folder: compilers, headers and libraries where build systems expect those of CUDA and ROCm.
//
//   1. Its path depends only on the path of this program, since CMake caches it and built programs name it.
//   2. Every run of its compilers brings it up to date. Each file is replaced atomically, and only if it differs, so
//      builds may run side by side, and make sees no needless change.
//   3. Every library is a linker script that names one copy of libmycel.so.1, so a process has one runtime. That copy
//      has no soname. The linker then records its whole path, and the program needs no LD_LIBRARY_PATH.
#include "tools/cc/cc.h"

#include <elf.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tools/cc/headers.h"
#include "tools/cc/libraries.h"
#include "tools/cli/verbs.h"

// ROCm's own tells Makefiles and CMake where things are. $top is set in front of this text.
static const char hipconfig[] = "[ $# -gt 0 ] || set -- --version\n"
                                "for flag; do case $flag in\n"
                                "    -p | --path | -R | --rocmpath) printf %s \"$top\" ;;\n"
                                "    -l | --hipclangpath) printf %s \"$top/llvm/bin\" ;;\n"
                                "    -P | --platform) printf amd ;;\n"
                                "    -c | --compiler) printf clang ;;\n"
                                "    -r | --runtime) printf rocclr ;;\n"
                                "    -v | --version) printf 6.2.0-mycel ;;\n"
                                "    -C | --cpp_config) printf ' -D__HIP_PLATFORM_AMD__= -I%s/include' \"$top\" ;;\n"
                                "    -n | --newline) echo ;;\n"
                                "    *) echo \"mycel's hipconfig doesn't know $flag\" >&2; exit 2 ;;\n"
                                "esac; done\n";

static bool choose_place(struct cc_build *b)
{
    const char *data = getenv("XDG_DATA_HOME"), *home = getenv("HOME");
    const bool has_own = data && *data == '/';
    char name[CC_IDENTITY_SIZE + 1];
    hex_encode(name, hash_bytes(b->call->program, strlen(b->call->program)).bytes, CORE_HASH_SIZE);
    if (!has_own && !(home && *home == '/')) return cc_fail(b, "the toolkit needs a place: set HOME or XDG_DATA_HOME");
    snprintf(b->toolkit, sizeof b->toolkit, "%.3000s%s/mycel/toolkit-%.8s", has_own ? data : home,
             has_own ? "" : "/.local/share", name);
    return true;
}

static bool put_text(const struct cc_build *b, const char *name, const char *text, bool is_executable)
{
    return cc_put_file(b->toolkit, name, (struct slice){(const uint8_t *)text, strlen(text)}, is_executable);
}

static void write_variable(FILE *to, const char *name, const char *value)
{
    fprintf(to, "%s='", name);
    for (; *value; value++) fprintf(to, *value == '\'' ? "'\\%c'" : "%c", *value);
    fputs("'\n", to);
}

static bool put_script(const struct cc_build *b, const char *name, const char *body)
{
    char *text = NULL;
    size_t size = 0;
    FILE *to = open_memstream(&text, &size);
    if (!to) return false;
    fputs("#!/bin/sh\n# Written by `mycel cc --toolkit`.\n", to);
    write_variable(to, "mycel", b->call->program);
    write_variable(to, "top", b->toolkit);
    fputs(body, to);
    const bool put = !fclose(to) && put_text(b, name, text, true);
    free(text);
    return put;
}

static bool put_compilers(const struct cc_build *b)
{
    static const char nvcc[] = "exec \"$mycel\" cc --nvcc-of=\"$top\" \"$@\"\n";
    static const char hipcc[] = "exec \"$mycel\" cc --hipcc-of=\"$top\" \"$@\"\n";
    // CMake's language HIP refuses a compiler named hipcc. Outside of bin/, ours doesn't hide the system's clang++.
    return put_script(b, "bin/nvcc", nvcc) && put_script(b, "bin/hipcc", hipcc) &&
           put_script(b, "llvm/bin/clang++", hipcc) && put_script(b, "bin/hipconfig", hipconfig);
}

// Removes DT_SONAME from the dynamic section. False: the file is no shared library.
static bool remove_soname(uint8_t *file, size_t size)
{
    Elf64_Ehdr head;
    Elf64_Phdr part = {0};
    Elf64_Dyn entry;
    if (size < sizeof head || memcmp(file, ELFMAG, SELFMAG) != 0) return false;
    memcpy(&head, file, sizeof head);
    if (head.e_phoff > size || head.e_phnum > (size - head.e_phoff) / sizeof part) return false;
    for (size_t i = 0; i < head.e_phnum && part.p_type != PT_DYNAMIC; i++)
        memcpy(&part, file + head.e_phoff + i * sizeof part, sizeof part);
    if (part.p_type != PT_DYNAMIC || part.p_offset > size || part.p_filesz > size - part.p_offset) return false;
    for (uint8_t *at = file + part.p_offset, *end = at + part.p_filesz; end - at >= (ptrdiff_t)sizeof entry;
         at += sizeof entry) {
        memcpy(&entry, at, sizeof entry);
        if (entry.d_tag == DT_SONAME) memmove(at, at + sizeof entry, (size_t)(end - at) - sizeof entry);
    }
    return true;
}

static bool put_runtime(const struct cc_build *b, const char *library)
{
    struct slice bytes = {0};
    bool put = cc_read(library, &bytes);
    if (put && !(put = remove_soname((uint8_t *)(uintptr_t)bytes.data, bytes.size))) errno = ENOEXEC;
    put = put && cc_put_file(b->toolkit, CC_SHARED_RUNTIME, bytes, true);
    cc_release(&bytes);
    return put && cc_put_link_warnings(b->toolkit);
}

static bool put_libraries(const struct cc_build *b, const char *names, const char *ending)
{
    char script[2 * PATH_MAX + 128], name[64];
    struct cc_words all = {0};
    cc_add_split(&all, names, " ");
    snprintf(script, sizeof script,
             "/* GNU ld script */\nINPUT(\"%s/" CC_LINK_WARNINGS "\" \"%s/" CC_SHARED_RUNTIME "\")\n", b->toolkit,
             b->toolkit);
    bool put = !all.failed;
    for (size_t i = 0; i < all.count && put; i++) {
        snprintf(name, sizeof name, "lib/lib%s%s", all.all[i], ending);
        put = put_text(b, name, script, false);
    }
    cc_free(&all);
    return put;
}

static bool put_link(const struct cc_build *b, const char *name, const char *target)
{
    char path[PATH_MAX + 64];
    snprintf(path, sizeof path, "%s/%s", b->toolkit, name);
    return !symlink(target, path) || errno == EEXIST;
}

bool cc_update_toolkit(struct cc_build *b)
{
    char library[PATH_MAX];
    if ((!b->toolkit[0] && !choose_place(b)) || !cc_find_runtime(b, true, library)) return false;
    const bool updated =
        cc_headers_install(b->toolkit) && cc_headers_name_tools(b->toolkit, "include/", b->call->program, "") &&
        put_runtime(b, library) && put_libraries(b, cc_shared_libraries, ".so") &&
        put_libraries(b, cc_static_libraries, ".a") && put_link(b, "lib64", "lib") &&
        put_link(b, "cmake", "lib/cmake/hip") && put_text(b, "version.txt", "CUDA Version 12.0.0\n", false) &&
        put_text(b, "nvvm/libdevice/README", "CMake knows a toolkit by this folder.\n", false) && put_compilers(b);
    if (!updated)
        output_error(&b->call->out, "IO", "can't write the toolkit to %s: %m. XDG_DATA_HOME chooses another place",
                     b->toolkit);
    return updated;
}
