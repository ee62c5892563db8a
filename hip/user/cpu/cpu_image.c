#include "hip/user/cpu/cpu_image.h"

#include <elf.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

#include "core/cpu.h"

enum { IMAGE_MEMORY_MAX = 64 << 20 };

#if defined(__aarch64__)
enum { MACHINE = EM_AARCH64, RELATIVE = R_AARCH64_RELATIVE };
#else
enum { MACHINE = EM_X86_64, RELATIVE = R_X86_64_RELATIVE };
#endif

_Thread_local void (*kernel_cpu_tracer)(const uint8_t *at, uint64_t size, uint32_t writes);

static void trace(const uint8_t *at, uint64_t size, uint32_t writes)
{
    if (kernel_cpu_tracer) kernel_cpu_tracer(at, size, writes);
}

// A program's device reports a rate of 1 GHz.
static uint64_t clock_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

_Thread_local void (*kernel_cpu_adder)(void *element, double x, uint32_t size, uint32_t block);

static void add_to_sum(void *element, double x, uint32_t size, uint32_t block)
{
    kernel_cpu_adder(element, x, size, block);
}

// What compilers call where a CPU has no instruction. All have one right result.
// clang-format off
#define IMPORT(name) {#name, (void (*)(void))(name)}
static const struct {
    const char *name;
    void (*address)(void);
} imports[] = {
    IMPORT(memcpy), IMPORT(memmove), IMPORT(memset), IMPORT(fma), IMPORT(fmaf), IMPORT(floor), IMPORT(floorf),
    {"mycel_clock", (void (*)(void))clock_ns},
    IMPORT(ceil), IMPORT(ceilf), IMPORT(trunc), IMPORT(truncf), IMPORT(rint), IMPORT(rintf),
    {"mycel_trace", (void (*)(void))trace}, {"mycel_sum", (void (*)(void))add_to_sum},
};
// clang-format on

uint32_t kernel_cpu_targets(void)
{
#if defined(__aarch64__)
    return 1u << kernel_target_find("neon");
#else
    const char *limit = getenv("MYCEL_ISA");
    // Without LZCNT, a processor silently takes that instruction for another one.
    const bool avx2 = cpu_has_bit_instructions() && !(limit && strcmp(limit, "portable") == 0);
    const bool avx512 = avx2 && cpu_has_avx512() && !(limit && strcmp(limit, "avx2") == 0);
    return 1u << kernel_target_find("x86-64") | (uint32_t)avx2 << kernel_target_find("avx2") |
           (uint32_t)avx512 << kernel_target_find("avx512");
#endif
}

// Copies row `index` of a table in the file. False: it lies outside.
static bool read_row(struct slice code, uint64_t table, uint64_t index, void *row, size_t size)
{
    if (table > code.size || index >= (code.size - table) / size) return false;
    memcpy(row, code.data + table + index * size, size);
    return true;
}

// Zeros: there is none.
static Elf64_Shdr find_section(struct slice code, const char *name)
{
    const size_t size = strlen(name) + 1;
    Elf64_Ehdr head;
    Elf64_Shdr names, section;
    if (!read_row(code, 0, 0, &head, sizeof head) ||
        !read_row(code, head.e_shoff, head.e_shstrndx, &names, sizeof names))
        return (Elf64_Shdr){0};
    for (uint32_t s = 0; s < head.e_shnum && read_row(code, head.e_shoff, s, &section, sizeof section); s++) {
        const uint64_t at = names.sh_offset + section.sh_name;
        const bool has_name = at <= code.size && size <= code.size - at && memcmp(code.data + at, name, size) == 0;
        const bool is_inside = section.sh_offset <= code.size && section.sh_size <= code.size - section.sh_offset;
        if (has_name && is_inside) return section;
    }
    return (Elf64_Shdr){0};
}

struct slice kernel_cpu_section(struct slice code, const char *name)
{
    const Elf64_Shdr section = find_section(code, name);
    return section.sh_size ? (struct slice){code.data + section.sh_offset, section.sh_size} : (struct slice){0};
}

void kernel_cpu_set_dynamic_size(struct slice code, uint32_t bytes)
{
    const struct slice constant = kernel_cpu_section(code, KERNEL_DYNAMIC_SECTION);
    const uint64_t size = bytes ? bytes : 1;
    if (constant.size == sizeof size) memcpy((void *)(uintptr_t)constant.data, &size, sizeof size);
}

// Symbol `index` of the section `symbols`: an import's address, or 0.
static uint64_t import_of(struct slice code, const Elf64_Ehdr *head, uint32_t symbols, uint64_t index)
{
    Elf64_Shdr table, names;
    Elf64_Sym symbol;
    char name[16] = "";
    if (!read_row(code, head->e_shoff, symbols, &table, sizeof table) ||
        !read_row(code, head->e_shoff, table.sh_link, &names, sizeof names) ||
        !read_row(code, table.sh_offset, index, &symbol, sizeof symbol) ||
        !read_row(code, names.sh_offset + symbol.st_name, 0, name, sizeof name - 1))
        return 0;
    for (size_t i = 0; i < sizeof imports / sizeof *imports; i++)
        if (strcmp(imports[i].name, name) == 0) return (uintptr_t)imports[i].address;
    return 0;
}

static bool relocate(struct kernel_cpu *k, struct slice code, const Elf64_Ehdr *head)
{
    for (uint32_t s = 0; s < head->e_shnum; s++) {
        Elf64_Shdr section;
        if (!read_row(code, head->e_shoff, s, &section, sizeof section)) return false;
        for (uint64_t i = 0; section.sh_type == SHT_RELA && i < section.sh_size / sizeof(Elf64_Rela); i++) {
            Elf64_Rela r;
            if (!read_row(code, section.sh_offset, i, &r, sizeof r) || r.r_offset > k->size - 8) return false;
            const uint64_t base = ELF64_R_TYPE(r.r_info) == RELATIVE
                                      ? (uintptr_t)k->memory
                                      : import_of(code, head, section.sh_link, ELF64_R_SYM(r.r_info));
            if (!base) return false;
            memcpy(k->memory + r.r_offset, &(uint64_t){base + (uint64_t)r.r_addend}, 8);
        }
    }
    return true;
}

static bool read_segment(struct slice code, const Elf64_Ehdr *head, uint32_t index, Elf64_Phdr *p)
{
    if (!read_row(code, head->e_phoff, index, p, sizeof *p)) return false;
    if (p->p_type != PT_LOAD) *p = (Elf64_Phdr){0};
    return p->p_offset <= code.size && p->p_filesz <= code.size - p->p_offset && p->p_filesz <= p->p_memsz &&
           p->p_vaddr <= IMAGE_MEMORY_MAX && p->p_memsz <= IMAGE_MEMORY_MAX;
}

static void note_variables(struct kernel_cpu *k, uint8_t *begin, size_t size)
{
    if (!k->variables) k->variables = begin;
    if (begin >= k->variables) k->variables_size = (size_t)(begin - k->variables) + size;  // segments ascend
}

static const volatile uint64_t *find_steps(const struct kernel_cpu *k, struct slice code)
{
    static const uint64_t none = 0;
    const Elf64_Shdr section = find_section(code, KERNEL_STEPS_SECTION);
    const bool is_counter = section.sh_size && section.sh_addr < k->size && section.sh_addr % sizeof none == 0;
    return is_counter ? (const uint64_t *)(const void *)(k->memory + section.sh_addr) : &none;
}

static enum core_err load(struct kernel_cpu *k, struct slice code)
{
    const uint64_t page = (uint64_t)sysconf(_SC_PAGESIZE);
    Elf64_Ehdr head;
    Elf64_Phdr p;
    if (!read_row(code, 0, 0, &head, sizeof head) || memcmp(head.e_ident, ELFMAG, SELFMAG) != 0 ||
        head.e_machine != MACHINE || head.e_phnum > 16 || head.e_shnum > 64)
        return CORE_ERR_MALFORMED;
    for (uint32_t i = 0; i < head.e_phnum; i++) {
        if (!read_segment(code, &head, i, &p)) return CORE_ERR_MALFORMED;
        if (p.p_vaddr + p.p_memsz > k->size) k->size = (p.p_vaddr + p.p_memsz + page - 1) / page * page;
    }
    if (head.e_entry >= k->size) return CORE_ERR_MALFORMED;
    k->memory = kernel_memory_map(k->size, false);
    if (k->has_own_stacks) k->stacks = kernel_memory_map(KERNEL_CPU_STACKS, false);
    if (!k->memory || !k->stacks) return CORE_ERR_NO_MEMORY;
    for (uint32_t i = 0; i < head.e_phnum && read_segment(code, &head, i, &p); i++)
        memcpy(k->memory + p.p_vaddr, code.data + p.p_offset, p.p_filesz);
    if (!relocate(k, code, &head)) return CORE_ERR_MALFORMED;
#if defined(__aarch64__)
    __builtin___clear_cache((char *)k->memory, (char *)k->memory + k->size);
#endif
    for (uint32_t i = 0; i < head.e_phnum && read_segment(code, &head, i, &p); i++) {
        const int rights = PROT_READ | (p.p_flags & PF_X ? PROT_EXEC : p.p_flags & PF_W ? PROT_WRITE : 0);
        const uint64_t before = p.p_vaddr % page;
        if (p.p_memsz && rights & PROT_WRITE) note_variables(k, k->memory + p.p_vaddr, p.p_memsz);
        if (p.p_memsz && mprotect(k->memory + p.p_vaddr - before, before + p.p_memsz, rights)) return CORE_ERR_REFUSED;
    }
    k->steps = find_steps(k, code);
    const uint8_t *entry = k->memory + head.e_entry;
    memcpy(&k->entry, &entry, sizeof entry);
    return CORE_ERR_OK;
}

enum core_err kernel_cpu_open_on(struct kernel_cpu *k, struct slice code, uint8_t *stacks)
{
    *k = (struct kernel_cpu){.has_own_stacks = !stacks};
    k->stacks = stacks;
    const enum core_err err = load(k, code);
    if (err) kernel_cpu_close(k);
    return err;
}

enum core_err kernel_cpu_open(struct kernel_cpu *k, struct slice code)
{
    return kernel_cpu_open_on(k, code, NULL);
}

uint32_t kernel_cpu_block(const uint8_t *stacks)
{
    uint32_t block;
    memcpy(&block, stacks, sizeof block);
    return block;
}

// The image has no marks for the sanitizer's check of function types.
__attribute__((no_sanitize("undefined"))) void kernel_cpu_run(const struct kernel_cpu *k,
                                                              const struct kernel_call *call, uint32_t count,
                                                              bool reverse)
{
    k->entry(call, count, k->stacks, reverse);
}

void kernel_cpu_close(struct kernel_cpu *k)
{
    kernel_memory_unmap(k->memory, k->size);
    if (k->has_own_stacks) kernel_memory_unmap(k->stacks, KERNEL_CPU_STACKS);
    *k = (struct kernel_cpu){0};
}
