// A vendor's toolkit beside ours: its folders of headers, and the messages for a build that mixes the two runtimes.
#include <elf.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/check.h"
#include "tools/cc/cc.h"
#include "tools/cc/headers.h"
#include "tools/cli/verbs.h"

// ---- headers ----

static bool has_header(const char *folder, const char *header)
{
    char path[PATH_MAX];
    return snprintf(path, sizeof path, "%s/%s", folder, header) < PATH_MAX && !access(path, R_OK);
}

bool cc_is_our_folder(const char *folder)
{
    return has_header(folder, "mycel_whole.h");
}

// CUDA 13 has Thrust, CUB and libcu++ in the subfolder cccl.
bool cc_is_vendor_folder(const char *folder)
{
    const bool has_runtime = has_header(folder, "cuda_runtime_api.h") || has_header(folder, "hip/hip_runtime_api.h");
    const bool is_cccl = has_header(folder, "../cuda_runtime_api.h") && has_header(folder, "cub/cub.cuh");
    return (has_runtime || is_cccl) && !cc_is_our_folder(folder);
}

struct cc_words cc_vendor_folders(const struct cc_build *b)
{
    struct cc_words named = {0}, vendors = {0};
    const char *variable = getenv("CPATH");
    for (char **word = b->flags.source.all; word && word[0] && word[1]; word += 2)
        if (cc_fits(word[0], "-I -isystem")) cc_add(&named, "%s", word[1]);
    cc_add_split(&named, variable ? variable : "", ":");
    for (size_t i = 0; i < named.count; i++)
        if (cc_is_vendor_folder(named.all[i])) cc_add(&vendors, "%s", named.all[i]);
    cc_free(&named);
    return vendors;
}

// Whether a folder above the file is a vendor's.
static bool is_vendor_header(const char *file)
{
    char folder[PATH_MAX];
    snprintf(folder, sizeof folder, "%s", file);
    for (char *slash; (slash = strrchr(folder, '/'));) {
        *slash = 0;
        if (cc_is_vendor_folder(folder)) return true;
    }
    return false;
}

// Clang prints the chain of includes above an error, from the outermost file on.
void cc_name_vendor_header(const struct cc_build *b, const char *messages)
{
    static const char included[] = "In file included from ";
    struct cc_words lines = {0};
    const char *header = NULL;
    cc_add_split(&lines, messages, "\n");
    for (size_t i = 0; i < lines.count; i++) {
        const bool is_link = strncmp(lines.all[i], included, strlen(included)) == 0;
        const bool is_error = strstr(lines.all[i], " error: ");
        char *file = lines.all[i] + (is_link ? strlen(included) : 0);
        *strchrnul(file, ':') = 0;
        // Debian puts the vendors' headers beside those of the C++ library.
        const bool is_vendors = (is_link || is_error) && !strstr(file, "/c++/") && is_vendor_header(file);
        if (!is_vendors) header = NULL;
        if (is_vendors && !header) header = file;
        if (is_vendors && is_error) break;
    }
    if (header)
        output_note(&b->call->out,
                    "%s comes from the vendor's toolkit, since mycel has no such header, and it doesn't compile with "
                    "mycel's runtime. Remove its #include, or build this program with the vendor's compiler.",
                    header);
    cc_free(&lines);
}

// ---- objects ----

// Our headers define the runtime's functions, so only an object that hasn't read them needs these symbols.
static const char vendor_symbols[] =
    "cudaMalloc cudaMallocManaged cudaMallocHost cudaHostAlloc cudaFree cudaMemcpy cudaMemcpyAsync cudaMemset "
    "cudaDeviceSynchronize cudaStreamCreate cudaStreamSynchronize cudaEventRecord cudaEventSynchronize cudaSetDevice "
    "cudaGetDeviceCount cudaGetDeviceProperties cudaGetLastError cublasCreate_v2 curandCreateGenerator "
    "hipMalloc hipMallocManaged hipHostMalloc hipFree hipMemcpy hipMemcpyAsync hipMemset hipDeviceSynchronize "
    "hipStreamCreate hipStreamSynchronize hipEventRecord hipEventSynchronize hipSetDevice hipGetDeviceCount "
    "hipGetLastError hipblasCreate hiprandCreateGenerator";
enum { VENDOR_SYMBOLS_MAX = 40 };

static const char mixed_runtimes[] =
    "mycel: this file was compiled with the vendor's headers, so it calls the vendor's runtime, which knows neither "
    "mycel's kernels nor their memory. Compile it with -I$(mycel cc --toolkit)/include in front of the vendor's "
    "folder, or remove that folder from the project and from CPATH";

// GNU's linkers print the text of a section .gnu.warning.SYMBOL where an object refers to that symbol.
bool cc_put_link_warnings(const char *folder)
{
    struct warnings {
        Elf64_Ehdr head;
        Elf64_Shdr sections[3 + VENDOR_SYMBOLS_MAX];
        char names[3 + VENDOR_SYMBOLS_MAX][48], text[sizeof mixed_runtimes];
    } file;
    struct cc_words symbols = {0};
    cc_add_split(&symbols, vendor_symbols, " ");
    check(symbols.count <= VENDOR_SYMBOLS_MAX);
    memset(&file, 0, sizeof file);
    file.head = (Elf64_Ehdr){.e_ident = {ELFMAG0, ELFMAG1, ELFMAG2, ELFMAG3, ELFCLASS64, ELFDATA2LSB, EV_CURRENT},
                             .e_type = ET_REL,
                             .e_machine = cc_fits(TOOLCHAIN_HOST, "aarch64*") ? EM_AARCH64 : EM_X86_64,
                             .e_version = EV_CURRENT,
                             .e_shoff = offsetof(struct warnings, sections),
                             .e_ehsize = sizeof file.head,
                             .e_shentsize = sizeof *file.sections,
                             .e_shnum = (Elf64_Half)(3 + symbols.count),
                             .e_shstrndx = 1};
    for (size_t i = 1; i < file.head.e_shnum; i++)
        file.sections[i] = (Elf64_Shdr){.sh_name = (Elf64_Word)(i * sizeof *file.names),
                                        .sh_type = SHT_PROGBITS,
                                        .sh_offset = offsetof(struct warnings, text),
                                        .sh_size = sizeof file.text};
    snprintf(file.names[1], sizeof *file.names, ".shstrtab");
    file.sections[1].sh_type = SHT_STRTAB;
    file.sections[1].sh_offset = offsetof(struct warnings, names);
    file.sections[1].sh_size = sizeof file.names;
    snprintf(file.names[2], sizeof *file.names, ".note.GNU-stack");  // without it, the stack would be executable
    file.sections[2].sh_size = 0;
    for (size_t i = 0; i < symbols.count; i++)
        snprintf(file.names[3 + i], sizeof *file.names, ".gnu.warning.%s", symbols.all[i]);
    memcpy(file.text, mixed_runtimes, sizeof file.text);
    cc_free(&symbols);
    return cc_put_file(folder, CC_LINK_WARNINGS, (struct slice){(const uint8_t *)&file, sizeof file}, false);
}
