/* A fuzzer of audit.c: whatever a record holds, the check ends with a verdict, in bounded memory, without undefined
 * behaviour.
 *
 *     clang -g -O1 -fsanitize=fuzzer,address,undefined -fno-sanitize-recover llm/audit/fuzz.c -o fuzz
 *     python3 tests/audit_public.py --fuzz 0 --seeds corpus
 *     ./fuzz -max_total_time=60 corpus
 *
 * Hashes and signatures keep random bytes out of most of the program. So the first byte picks one of its readers, and
 * the rest is what that reads. Files are pieces of the input, `exit` comes back here, and all memory is given back.
 */

#define _GNU_SOURCE
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct block {
    struct block *next, *before;
    size_t size;
    uint64_t aligned;
} blocks = {&blocks, &blocks, 0, 0};

static size_t held;

static void *fuzz_realloc(void *old, size_t size)
{
    struct block *block = old ? (struct block *)old - 1 : 0;
    if (held + size > (size_t)256 << 20) return 0;
    if (block) held -= block->size, block->next->before = block->before, block->before->next = block->next;
    block = realloc(block, sizeof *block + size);
    if (!block) abort();
    block->size = size, held += size;
    block->next = blocks.next, block->before = &blocks;
    block->next->before = blocks.next = block;
    return block + 1;
}

static void *fuzz_calloc(size_t count, size_t size)
{
    void *memory = fuzz_realloc(0, count * size);
    return memory ? memset(memory, 0, count * size) : 0;
}

static void fuzz_free(void *memory)
{
    struct block *block = memory ? (struct block *)memory - 1 : 0;
    if (!block) return;
    held -= block->size, block->next->before = block->before, block->before->next = block->next;
    free(block);
}

static FILE *files[64];
static int opened;
static const uint8_t *contents;
static size_t content_size;

/* An index is the first part of the input, as long as its first two bytes say; any other file is the rest. */
static FILE *fuzz_fopen(const char *name)
{
    size_t first = content_size < 2 ? 0 : (size_t)contents[0] | (size_t)contents[1] << 8;
    const uint8_t *at = contents + 2;
    size_t left = content_size < 2 ? 0 : content_size - 2;
    if (first > left) first = left;
    int is_index = strlen(name) > 6 && !strcmp(name + strlen(name) - 6, ".index");
    size_t size = is_index ? first : left - first;
    if (opened == 64 || !size) return 0;
    return files[opened++] = fmemopen((void *)(is_index ? at : at + first), size, "rb");
}

static jmp_buf back;

#define fopen(name, mode)   fuzz_fopen(name)
#define fclose(file)        ((void)(file))
#define exit(status)        longjmp(back, 1)
#define calloc(count, size) fuzz_calloc(count, size)
#define realloc(old, size)  fuzz_realloc(old, size)
#define free(memory)        fuzz_free(memory)
#define printf(...)         snprintf(0, 0, __VA_ARGS__)
#define fprintf(file, ...)  snprintf(0, 0, __VA_ARGS__)
#define vfprintf(file, ...) vsnprintf(0, 0, __VA_ARGS__)
#define AUDIT_WITHOUT_MAIN
#include "audit.c"  // NOLINT(bugprone-suspicious-include): its functions are static
#undef fclose
#undef free

static void forget(void)
{
    memset(&mesh, 0, sizeof mesh), memset(&history, 0, sizeof history), memset(&run, 0, sizeof run);
    memset(&court, 0, sizeof court), memset(&cut, 0, sizeof cut), memset(&part, 0, sizeof part),
        memset(&now, 0, sizeof now);
    memset(&residuals, 0, sizeof residuals);
    memset(&model, 0, sizeof model), memset(&settings, 0, sizeof settings), memset(&trained, 0, sizeof trained);
    memset(&work, 0, sizeof work), memset(&data, 0, sizeof data), memset(&coarse, 0, sizeof coarse),
        memset(&file, 0, sizeof file);
    memset(&head, 0, sizeof head), proposals = 0, proposal_count = 0, people = 0, objects = 0,
                                   person_count = object_count = 0, layers = 0;
    memset(&commons, 0, sizeof commons);
    memset(&outer, 0, sizeof outer);
    sums = 0;
    shard_roots = 0;
    sum_count = 0;
    is_public = 0;
}

/* A mesh of two members, so that manifests and commits find somebody */
static void add_people(void)
{
    people = allocate(2 * sizeof *people);
    person_count = 2;
    people[0].name = people[1].name = "somebody";
    people[1].id[0] = 1;
}

/* The members that a description names become people, so that it isn't refused for strangers. */
static void welcome_members(void)
{
    size_t count = run.members.left / MEMBER_SIZE;
    people = allocate((count + 1) * sizeof *people);
    for (person_count = 0; person_count < count; person_count++) {
        memcpy(people[person_count].id, run.members.at + 1 + MEMBER_SIZE * person_count, 32);
        people[person_count].name = "somebody";
    }
    if (count) qsort(people, count, sizeof *people, compare_people);
}

/* The description's fields, whoever signed it */
static void describe(struct bytes entry)
{
    if (entry.left < 64) return;
    uint8_t id[32];
    blake(id, entry.at, entry.left - 64);
    sprintf(history.name, "mycel/%s", hex(id, 32));
    jmp_buf before;
    memcpy(&before, &back, sizeof back);
    if (!setjmp(back)) read_description(entry);
    memcpy(&back, &before, sizeof back);
}

/* A public run without its signatures: its id, its training, its stewards, three settings, and then for each round its
 * lists of seals, its lists of openings, its cut's reports and a manifest. An empty manifest isn't compared, so that
 * the rules go on after a changed report. */
static void play_public_run(struct bytes from)
{
    take_hash(&from, run.id);
    read_training(take_slice(&from));
    commons.roster[commons.rosters++] = commons.stewards = take_roster(&from);
    commons.quorum = 1 + 2 * commons.stewards.count / 3;
    commons.enough = 1 + (commons.stewards.count - 1) / 3;
    commons.version = 1 + (int)take_number(&from, 1) % 2;
    commons.copies = take_number(&from, 1);
    if (commons.version == 1 && !commons.copies) return;
    commons.tokens = 1000;
    begin_public_run(take_number(&from, 1), 1000);
    while (from.left) {
        for (int i = 0; i < commons.quorum; i++) read_seals(take_slice(&from), i);
        sort(commons.entry, commons.entries, sizeof *commons.entry, compare_seals);
        make_entries();
        for (int i = 0; i < commons.quorum; i++) read_openings(take_slice(&from));
        for (int i = 0; i < commons.quorum; i++) commons.report[i] = read_report(take_slice(&from), CUT);
        close_public_round();
        state_root(commons.seals_hash);
        struct bytes manifest = take_slice(&from);
        if (manifest.left) check_public_manifest(manifest);
    }
    tell_credit();
}

/* A step of two units for two tensors of 3 and 5 numbers */
static void take_public_step(struct bytes step)
{
    static const uint8_t named[64 + 2] = {[64] = (uint8_t)-60, 20};
    static size_t sizes[] = {3, 5};
    static float numbers[2 * 8];
    const struct public_round rounds[] = {{.model = named}, {.model = named, .counted = 3}};
    outer.size = sizes;
    outer.count = 8;
    outer.numbers = numbers;
    outer.rate = outer.momentum = 0.5f;
    run.exponents.left = 2;
    settings.bits = 8;
    apply_step(step, rounds + 1);
}

static void read_public(int kind, struct bytes input)
{
    is_public = 1;
    switch (kind) {
    case 0: play_public_run(input); break;
    case 1: check_files(); break;
    case 2: read_public_charter(); break;
    case 3:
        commons.rosters = 1;
        mesh.name = "m";
        read_replacement(input);
        break;
    case 4: read_public_description(input); break;
    case 5: read_certificate(input, 0); break;
    case 6:
        commons.quorum = 3;
        commons.version = 2;
        read_reports(input, SEALS);
        break;
    default: take_public_step(input);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct manifest manifest;
    static const char zeros[] = "0000000000000000000000000000000000000000000000000000000000000000";
    if (size < 2) return 0;
    uint8_t kind = data[0];
    uint8_t *copy = malloc(size); /* of its own, so that a byte too far is seen */
    memcpy(copy, data + 1, size - 1);
    struct bytes input = {copy, size - 1}, value;
    contents = copy, content_size = size - 1;
    if (!curve.d.limb[0]) curve_start();
    forget();
    if (kind >= 128) {
        if (!setjmp(back)) read_public(kind % 8, input);
    } else if (!setjmp(back)) {
        add_people();
        switch (kind % 16) {
        case 0: check_files(); break;
        case 1: read_charter(); break;
        case 2: person_count = 0, read_people(); break;
        case 3: read_checkpoint(); break;
        case 4: check_object("object", zeros); break;
        case 5: check_receipt("receipt", 0); break;
        case 6: write_value(&(struct text){0, 0, 0}, &input, 0); break;
        case 7: read_certificate(input, 0); break;
        case 8:
            run.exponents.left = copy[0];
            read_manifest(&manifest, input);
            break;
        case 9:
            memset(&manifest, 0, sizeof manifest);
            manifest.count = 2, manifest.member[1].slot = 1, manifest.member[1].id[0] = 1;
            value = take_slice(&input);
            check_certificate(value, &(struct voters){{{0}, {1}}, 2, 0}, run.id, 1, input);
            break;
        case 10:
            open_model_file(input);
            model.head = 4;
            frozen_matrix("w", 4, 32, 1);
            break;
        case 12:
            memset(&manifest, 0, sizeof manifest);
            manifest.count = 2, manifest.member[1].slot = 1, manifest.member[1].id[0] = 1;
            read_commit(input, &manifest);
            break;
        case 13: check_council(); break;
        case 14:
            proposals = allocate(PROPOSALS * sizeof *proposals);
            open_proposal(input, run.id, 1, &(struct voters){{{0}, {1}}, 2, 0});
            break;
        case 15:
            proposals = allocate(PROPOSALS * sizeof *proposals);
            proposals[0].height = input.left > 8 ? read_little(input.at, 8) : 0, proposal_count = 1;
            proposals[0].voters = (struct voters){{{0}, {1}}, 2, 0};
            close_proposal(input, run.id);
            break;
        default:
            describe(take_slice(&input));
            if (!run.model.at || !run.settings.at || !run.members.at || !run.exponents.at) break;
            welcome_members();
            make_first_manifest(&now);
            begin_round(&now);
            read_model();
            if (run.elements > 1 << 16 || model.layers > 4 || run.has_base) break;
            if ((uint64_t)model.vocab * (uint64_t)model.context * (uint64_t)model.batch > 1 << 14) break;
            part.from = now;
            build_model((struct bytes){0, 0}, run.elements);
        }
    }
    if (kind % 16 == 11 && trained.size && trained.size == run.elements && head.weight && !setjmp(back)) {
        /* a step on whatever numbers there are */
        for (size_t i = 0; i < trained.size; i++) trained.now[i] = (float)(int8_t)copy[i % (size - 1)] * 0x1p-8f;
        start_work(1);
        for (int i = 0; i < work.rows; i++)
            work.token[i] = copy[i % (int)(size - 1)] % model.vocab, work.target[i] = i % model.vocab;
        find_gradients(0);
        take_step(learning_rate((struct steps){.total = 1, .count = 1}, 0), 0);
    }
    while (blocks.next != &blocks) fuzz_free(blocks.next + 1);
    while (opened) fclose(files[--opened]);
    free(copy);
    return 0;
}
