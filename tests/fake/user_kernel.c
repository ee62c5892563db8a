#include "tests/fake/user_kernel.h"

#include <dlfcn.h>
#include <elf.h>
#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "hip/user/cpu/cpu_image.h"
#include "hip/user/cpu/guards.h"
#include "tests/fake/gfx942.h"
#include "hip/user/compiler/queued.h"
#include "tests/fake/program_kernel.h"
#include "tests/fake/reach.h"
#include "tests/fake/run.h"
#include "tests/fake/system.h"

enum { PATH_SIZE = 64, KERNELS_MAX = 64, MAPPING_MOST = 48 << 20, USE_BYTES = 5, UNASKED = 0xd7 };

// The sandbox hides the repository, so the translator comes along. The condition makes the build depend on it.
#if __has_include("tests/fake/ptx2c.py") && __has_include("tests/fake/ptx.h")
__asm__(".section .rodata\n.hidden translator\ntranslator:\n.incbin \"tests/fake/ptx2c.py\"\n.byte 0\n"
        ".hidden translator_header\ntranslator_header:\n.incbin \"tests/fake/ptx.h\"\n.byte 0\n.text\n");
#endif
extern const char translator[], translator_header[];

static struct user_kernel {
    struct kernel_cpu cpu;      // AMD's
    uint32_t tabled;            // .. with its bundle's
    uint32_t pointers;          // .. a bit for each parameter that is one
    uint16_t traits;            // .. and, of a program's kernel, these
    bool takes_boxes;           // .. and its code object's
    uint64_t code_object;       // .. or its handle in gfx942.h
    struct emulator_grid grid;  // NVIDIA's
    int shared_bytes, dynamic_limit;
    uint8_t *dynamic;             // NVIDIA's: KERNEL_SHARED_MAX bytes
} kernels[KERNELS_MAX], *kernel;  // the one that is being opened or launched
static unsigned kernel_count;
static sigjmp_buf faulted;
static volatile sig_atomic_t has_asserted;

// ---- launches ----

// At a failed assert, a GPU's wave just ends.
static void on_fault(int number, siginfo_t *info, void *context)
{
    (void)context;
    has_asserted = (uintptr_t)info->si_addr == KERNEL_ADDRESS_ASSERTION;
    siglongjmp(faulted, number);
}

// As a kernel that has taken over its launcher would.
static void forge_answer(void)
{
    const char *path = getenv("MYCEL_FAKE_FORGE");
    const struct kernel_call *call = kernel->grid.parameters;
    const uint64_t head[] = {call->values[1], 0, call->values[2]};
    const int fd = path ? open(path, O_WRONLY | O_CLOEXEC) : -1;
    if (fd < 0) return;
    if (write(fd, head, sizeof head) < 0) abort();
    close(fd);
}

// The helper of hip/user/formats/buffers.h, which a CPU's image lacks.
static void scan(const struct kernel_call *call)
{
    const uint64_t *now = (const uint64_t *)(uintptr_t)call->values[0],
                   *before = (const uint64_t *)(uintptr_t)call->values[1];
    for (uint64_t k = 0; k < call->values[2]; k++)
        if (now[k] != (before ? before[k] : 0)) ((char *)(uintptr_t)call->values[4])[k >> call->values[3]] = 1;
}

static void add_natively(void *element, double x, uint32_t size, uint32_t block)
{
    (void)block;
    if (size == sizeof(float))
        *(float *)element += (float)x;
    else
        *(double *)element += x;
}

// A CPU's image knows no tables of totals either.
static void run_source(const struct kernel_call *call, uint32_t blocks)
{
    const uint64_t parts = kernel->tabled && call->blocks ? call->values[KERNEL_VALUE_PARTS] : 0;
    if (!parts) kernel_cpu_run(&kernel->cpu, call, blocks, false);
    for (uint32_t x = 0; parts && x < blocks; x++) {
        struct kernel_call one = *call;
        const uint32_t part = (x * (uint32_t)parts + (uint32_t)(parts >> 32)) / call->blocks;
        for (uint32_t i = 0; i < KERNEL_VALUE_PARTS; i++)
            if (kernel->tabled >> i & 1) one.values[i] = ((const uint64_t *)(uintptr_t)call->values[i])[part];
        one.first_block += x;
        kernel_cpu_run(&kernel->cpu, &one, 1, false);
    }
}

// Nor does it know boxes, so each row of one runs as a range.
static void run_rows(const struct kernel_call *call, const unsigned box[3])
{
    const uint64_t origin = kernel->takes_boxes ? call->values[KERNEL_VALUE_ORIGIN] : 0;
    for (uint32_t k = 0; k < box[1] * box[2]; k++) {
        struct kernel_call row = *call;
        const uint32_t y = (uint32_t)origin + k % box[1], z = (uint32_t)(origin >> 32) + k / box[1];
        const uint32_t skipped = kernel->takes_boxes ? (z * call->grid[1] + y) * call->grid[0] : 0;
        uint64_t *parts = &row.values[KERNEL_VALUE_PARTS];
        if (kernel->tabled) *parts += (uint64_t)(skipped * (uint32_t)*parts) << 32;
        row.first_block += skipped;
        run_source(&row, box[0]);
    }
}

static void run_grid(void)
{
    const struct kernel_call *call = kernel->grid.parameters;
    if (kernel->grid.entry.run)
        emulator_launch(&kernel->grid);
    else if (!call->over && kernel_has_sums_on_gpus(kernel->traits))
        program_kernel_end_sums(call->values);
    else if (!call->over)
        scan(call);
    else
        run_rows(call, kernel->grid.blocks);
}

static bool run_until_fault(void)
{
    if (sigsetjmp(faulted, 1)) return has_asserted;
    run_grid();
    return true;
}

// On x86-64, a non-canonical address raises SIGBUS if the compiler has made rbp its base register.
static bool run_launch(void)
{
    const struct sigaction handler = {.sa_sigaction = on_fault, .sa_flags = SA_SIGINFO};
    struct sigaction segv_before, bus_before;
    sigaction(SIGSEGV, &handler, &segv_before);
    sigaction(SIGBUS, &handler, &bus_before);
    const bool has_succeeded = run_until_fault();
    sigaction(SIGSEGV, &segv_before, NULL);
    sigaction(SIGBUS, &bus_before, NULL);
    return has_succeeded;
}

// The source's accesses can't be checked, so an argument that points into the host's memory becomes a null pointer.
// That of a task's `out` lies in front of its buffer, the farther the later its first block is.
static void hide_host_arguments(struct kernel_call *call)
{
    if (!call->over || call->first_block) return;
    for (uint32_t i = 0; i < KERNEL_PARAMETERS_MAX; i++)
        if (kernel->pointers >> i & 1 && reach_is_hosts(call->values[i])) call->values[i] = 0;
}

// A write to dynamic memory beyond the launch's size is a fault.
static bool run_within(unsigned dynamic_bytes)
{
    uint8_t *rest = kernel->dynamic + dynamic_bytes;
    const size_t size = KERNEL_SHARED_MAX - dynamic_bytes;
    memset(rest, UNASKED, size);
    return run_launch() && (!size || (*rest == UNASKED && !memcmp(rest, rest + 1, size - 1)));
}

bool user_kernel_launch(void *function, const unsigned grid[3], const unsigned block[3], unsigned dynamic_bytes,
                        const void *parameters)
{
    static struct kernel_call call;
    memcpy(&call, parameters, sizeof call);
    kernel = function;
    kernel->grid.parameters = &call;
    memcpy(kernel->grid.blocks, grid, sizeof kernel->grid.blocks);
    memcpy(kernel->grid.threads, block, sizeof kernel->grid.threads);
    if (!user_kernel_helper_size(function)) {
        forge_answer();
        if (getenv("MYCEL_FAKE_FIRST_BLOCKS")) system_trace(0, "first", call.first_block);
    }
    if (kernel->code_object)
        return gfx942_launch(kernel->code_object, grid, block, dynamic_bytes, parameters, sizeof(struct kernel_call));
    const struct kernel_table *table = (void *)(uintptr_t)call.values[KERNEL_VALUE_TABLE];
    program_kernel_begin(table, kernel->cpu.memory, kernel->cpu.size);
    kernel_cpu_adder = kernel->traits & KERNEL_TRAIT_NATIVE ? add_natively : program_kernel_add;
    if (kernel->traits & KERNEL_TRAIT_TRANSLATES)
        return program_kernel_run_translated(table, kernel->cpu.stacks, run_launch);
    hide_host_arguments(&call);
    return kernel->dynamic ? run_within(dynamic_bytes) : run_launch();
}

bool user_kernel_has_argument(const void *parameters, uint64_t number)
{
    const struct kernel_call *call = parameters;
    for (size_t i = 0; i < KERNEL_VALUE_TABLE; i++)
        if (call->values[i] == number) return true;
    return false;
}

int user_kernel_shared_bytes(const void *function)
{
    return ((const struct user_kernel *)function)->shared_bytes;
}

unsigned user_kernel_dynamic_limit(const void *function)
{
    return (unsigned)((const struct user_kernel *)function)->dynamic_limit;
}

bool user_kernel_allow_dynamic(void *function, int bytes)
{
    struct user_kernel *k = function;
    if (!user_kernel_is(k) || bytes < 0 || bytes > KERNEL_SHARED_MAX || k->shared_bytes + bytes > system_shared_limit())
        return false;
    k->dynamic_limit = bytes;
    return true;
}

bool user_kernel_is(const void *function)
{
    return (uintptr_t)function - (uintptr_t)kernels < sizeof kernels;
}

bool user_kernel_has_name(const char *name)
{
    return !strcmp(name, KERNEL_ENTRY) || !strcmp(name, "mycel_check_gaps") || !strcmp(name, "mycel_merge_sums");
}

size_t user_kernel_helper_size(const void *function)
{
    const struct ptx_entry *entry = &((const struct user_kernel *)function)->grid.entry;
    return entry->run && strcmp(entry->name, KERNEL_ENTRY) ? entry->size : 0;
}

bool user_kernel_is_open(void)
{
    return kernel_count;
}

// ---- opening ----

static bool write_text(const char *folder, const char *name, const char *text)
{
    char path[PATH_SIZE];
    snprintf(path, sizeof path, "%s/%s", folder, name);
    FILE *file = fopen(path, "we");
    const bool written = file && fputs(text, file) >= 0;
    return file && fclose(file) == 0 && written;
}

static void *translate(const char *ptx)
{
    char folder[] = "/tmp/ptx-XXXXXX", command[1024];
    if (!mkdtemp(folder)) return NULL;
    snprintf(
        command, sizeof command,
        "cd %s && kept=${MYCEL_FAKE_CACHE:-.}/$(cat ./* | sha256sum | head -c 64) && "
        "if [ -e \"$kept\" ]; then exec cp \"$kept\" image.so; fi && "
        "python3 -S ptx2c.py <image.ptx >image.c && $(command -v cc || command -v clang) -O1 -w -shared "
        "-fPIC -ffp-contract=off -fwrapv -fno-strict-aliasing -fno-math-errno -include ptx.h image.c -o image.so -lm "
        "-Wl,-Bsymbolic && cp image.so \"$kept.$$\" && mv \"$kept.$$\" \"$kept\"",
        folder);
    const bool made = write_text(folder, "ptx2c.py", translator) && write_text(folder, "ptx.h", translator_header) &&
                      write_text(folder, "image.ptx", ptx) &&
                      system(command) == 0;  // NOLINT(cert-env33-c): the command has no foreign text
    snprintf(command, sizeof command, "%s/image.so", folder);
    void *library = made ? dlopen(command, RTLD_NOW | RTLD_LOCAL) : NULL;
    snprintf(command, sizeof command, "rm -r %s", folder);
    return system(command) == 0 ? library : NULL;  // NOLINT(cert-env33-c)
}

static bool open_ptx(const char *ptx, const char *name)
{
    void *library = translate(ptx);
    const struct ptx_entry *entry = library ? dlsym(library, "ptx_entries") : NULL;
    while (entry && entry->name && strcmp(entry->name, name)) entry++;
    if (!entry || !entry->name) return false;
    kernel->shared_bytes = (int)((size_t(*)(void))(uintptr_t)dlsym(library, "ptx_shared_bytes"))();
    kernel->dynamic = dlsym(library, "mycel_dynamic");
    if (kernel->dynamic) kernel->shared_bytes -= KERNEL_SHARED_MAX;
    kernel->grid = (struct emulator_grid){.entry = *entry, .host = dlsym(library, "ptx_host")};
    return true;
}

// The CPU's image of a bundle among these bytes that has the code object. A bundle's end isn't known, so its reader
// complains of the bytes behind it; it has read all images by then, and "reach" as one of them.
// `heap`: the address from which `bytes` were copied, if only a queue's bundle counts; or 0.
static const struct kernel_image *find_source(const Elf64_Ehdr *object, struct slice bytes, uintptr_t heap)
{
    static struct kernel_bundle bundle;
    for (const uint8_t *at = bytes.data, *end = at + bytes.size; (at = memmem(at, (size_t)(end - at), "MYCK\1", 5));
         at++) {
        bool has_object = false;
        (void)!kernel_bundle_read(&bundle, (struct slice){at, (size_t)(end - at)});
        kernel->tabled = bundle.tabled;
        kernel->traits = 0;
        kernel->pointers = 0;
        for (uint32_t i = 0; i < bundle.signature.count && i < KERNEL_PARAMETERS_MAX; i++)
            kernel->pointers |= (uint32_t)bundle.signature.parameters[i].pointer << i;
        for (uint32_t i = 0; i < bundle.image_count && i < KERNEL_IMAGES_MAX; i++) {
            const struct slice code = bundle.images[i].code;
            if (code.size > sizeof *object && !memcmp(code.data, object, sizeof *object) &&
                !memcmp(code.data, object, code.size))
                has_object = true, kernel->takes_boxes = bundle.images[i].takes_boxes;
            const bool has_traits = !strcmp(bundle.images[i].target, KERNEL_USES_IMAGE) && code.size % USE_BYTES == 2;
            if (has_traits) memcpy(&kernel->traits, code.data + code.size - 2, 2);
            if (code.size > 4 && !strcmp(bundle.images[i].target, "reach")) memcpy(&kernel->tabled, code.data, 4);
        }
        const struct kernel_image *image = has_object ? kernel_bundle_image(&bundle, kernel_cpu_targets()) : NULL;
        if (!image) continue;
        // Freed copies on a heap may be partly overwritten. The one in use was parsed, so a slice points to its image.
        const uintptr_t slice[] = {heap + (uintptr_t)(image->code.data - bytes.data), image->code.size};
        if (!heap || memmem(bytes.data, bytes.size, slice, sizeof slice)) return image;
    }
    return NULL;
}

// A task's bundle is a file. Its sandbox may lack /proc.
static const struct kernel_image *find_in_file(const Elf64_Ehdr *object)
{
    struct stat st;
    const int fd = open("bundle", O_RDONLY | O_CLOEXEC);
    void *bytes = fd < 0 || fstat(fd, &st) ? MAP_FAILED : mmap(NULL, (size_t)st.st_size, PROT_READ, MAP_PRIVATE, fd, 0);
    if (fd >= 0) close(fd);
    return bytes == MAP_FAILED ? NULL : find_source(object, (struct slice){bytes, (size_t)st.st_size}, 0);
}

// A step's bundle is in shared memory, and a queue's on the heap. Other threads may unmap memory, so it is read as a
// file.
static bool open_source(const Elf64_Ehdr *object, bool is_queued)
{
    const struct kernel_image *image = find_in_file(object);
    FILE *maps = fopen("/proc/self/maps", "re");
    const int memory = open("/proc/self/mem", O_RDONLY | O_CLOEXEC);
    uint8_t *copy = mmap(NULL, MAPPING_MOST, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    for (char line[4096], *at; maps && copy != MAP_FAILED && !image && fgets(line, sizeof line, maps);) {
        const uintptr_t begin = strtoul(line, &at, 16), end = strtoul(at + 1, &at, 16);
        const bool is_heap = !strncmp(at, " rw-p", 5) && !strchr(at, '/');
        const bool is_searched = (is_heap || strstr(line, "/memfd:mycel")) && end - begin <= MAPPING_MOST;
        const ssize_t size = is_searched ? pread(memory, copy, end - begin, (off_t)begin) : 0;
        if (size > 0) image = find_source(object, (struct slice){copy, (size_t)size}, is_queued ? begin : 0);
    }
    const bool opened = object->e_machine == EM_AMDGPU && image && !kernel_cpu_open(&kernel->cpu, image->code);
    if (maps) fclose(maps);
    if (memory >= 0) close(memory);
    if (copy != MAP_FAILED) munmap(copy, MAPPING_MOST);
    return opened;
}

// The first word of the kernel's descriptor.
static int shared_bytes_of(const uint8_t *image)
{
    const Elf64_Ehdr *head = (const void *)image;
    const Elf64_Shdr *sections = (const void *)(image + head->e_shoff), *table = sections;
    while (table->sh_type != SHT_DYNSYM) table++;
    const Elf64_Sym *symbol = (const void *)(image + table->sh_offset);
    while (strcmp((const char *)image + sections[table->sh_link].sh_offset + symbol->st_name, KERNEL_ENTRY ".kd"))
        symbol++;
    const Elf64_Shdr *section = &sections[symbol->st_shndx];
    return *(const int *)(const void *)(image + section->sh_offset + (symbol->st_value - section->sh_addr));
}

static bool open_amd(const void *image, const char *name)
{
    if (gfx942_is_used())
        kernel->code_object = gfx942_open(image, name);
    else if (!open_source(image, true) && !open_source(image, false))
        return false;
    kernel->shared_bytes = shared_bytes_of(image);
    return true;
}

void *user_kernel_open(const void *image, bool amd, const char *name)
{
    kernel = &kernels[kernel_count];
    if (kernel_count < KERNELS_MAX && (amd ? open_amd(image, name) : open_ptx(image, name))) {
        kernel->dynamic_limit = (amd ? 64 << 10 : KERNEL_FIXED_SHARED_MAX) - kernel->shared_bytes;
        return &kernels[kernel_count++];
    }
    fprintf(stderr, "the emulated GPU can't run %s\n", name);
    return NULL;
}
