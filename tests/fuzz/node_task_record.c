// A kernel's record from a maker that lies: the entries of its log, and its recipe.
#include <stdlib.h>

#include "core/check.h"
#include "fuzz/input.h"
#include "node/task/kernel/kernel_log.h"
#include "node/task/kernel/kernel_recipe.h"

enum { PARTS = 12, REPORTS = 2, ROOM = 8192 };

static const struct core_hash signed_value = {{9}};

// In memory of its own size, so that a sanitizer sees its end. The caller frees it.
static struct slice spoiled(struct reader *in, struct slice bytes)
{
    static uint8_t room[ROOM];
    memcpy(room, bytes.data, bytes.size);
    const size_t size = input_spoil(in, room, bytes.size, sizeof room);
    return (struct slice){memcpy(malloc(size + !size), room, size), size};
}

static void describe(struct writer *w, const struct core_key *maker, struct core_hash *id)
{
    static struct kernel_task k = {"sieve", true, true, {{.over = 32 * PARTS, .block_x = 32, .block_y = 1}, PARTS}};
    char plan[KERNEL_TASK_PLAN_TEXT];
    const char *words[KERNEL_TASK_WORDS];
    uint8_t program[ROOM];
    struct writer out = writer_over(program, sizeof program);
    kernel_task_words(&k, plan, words);
    for (size_t i = 0; i < KERNEL_TASK_WORDS; i++) write_bytes(&out, words[i], strlen(words[i]) + 1);
    const struct task_spec spec = {.creator = maker->id,
                                   .parts = PARTS,
                                   .program = {program, out.size},
                                   .seconds = 60,
                                   .reduce = AGGREGATE_SUM,
                                   .member_count = 1,
                                   .members = {maker->id}};
    task_spec_encode(w, &spec, maker, id);
}

// Two workers have run all parts, and their results stand in turn.
static const struct record *honest_record(void)
{
    static struct record r;
    static uint8_t description[ROOM], reports[REPORTS][ROOM], *entries;
    if (entries) return &r;
    if (sign_start()) abort();
    const struct core_key maker = sign_key_from_seed((uint8_t[CORE_SEED_SIZE]){1});
    struct writer w = writer_over(description, sizeof description);
    struct task_part_result results[PARTS];
    struct kernel_log_result standing[PARTS];
    struct core_hash id;
    describe(&w, &maker, &id);
    for (uint32_t report = 0; report < REPORTS; report++) {
        const struct core_key worker = sign_key_from_seed((uint8_t[CORE_SEED_SIZE]){(uint8_t)(2 + report)});
        struct writer out = writer_over(reports[report], ROOM);
        for (uint32_t i = 0; i < PARTS; i++)
            results[i] = (struct task_part_result){
                .part = report * PARTS + i, .outcome = TASK_PART_DONE, .object = signed_value};
        check(task_report_write(&out, results, PARTS, &id, &worker) == PARTS);
        for (uint32_t i = report; i < PARTS; i += REPORTS)
            standing[i] = (struct kernel_log_result){{out.data, out.size}, results[i].part};
    }
    r.signer = maker.id;
    if (kernel_log_write(&r, &entries, (struct slice){w.data, w.size}, (struct core_hash[2]){0}, standing, PARTS))
        abort();
    return &r;
}

static bool read_log(struct reader *in)
{
    static struct kernel_log log;
    struct record r = *honest_record();
    struct slice values[2 + REPORTS];
    char why[RECORD_WHY_SIZE] = "";
    check(r.count == 2 + REPORTS);
    for (uint32_t i = 0; i < r.count; i++) values[i] = spoiled(in, r.values[i]);
    r.values = values;
    r.count -= read_u8(in) % r.count;
    (void)kernel_log_is(&r);
    const bool is_whole = !kernel_log_read(&log, &r, why);
    check(is_whole || why[0]);
    for (uint32_t i = 0; is_whole && i < PARTS; i++) check(hash_equal(&log.parts[i].value, &signed_value));
    kernel_log_free(&log);
    for (uint32_t i = 0; i < 2 + REPORTS; i++) free((void *)(uintptr_t)values[i].data);
    return is_whole;
}

static void check_inside(const char *path)
{
    const size_t size = strlen(path);
    check(size && path[0] != '/' && strcmp(path, "..") && strncmp(path, "../", 3) && !strstr(path, "/../"));
    check(size < 3 || strcmp(path + size - 3, "/.."));
}

static bool read_recipe(struct reader *in)
{
    static const struct kernel_recipe made = {
        .request = {.file = "k.hip", .defines = {"N=1"}, .define_count = 1, .folders = {"a/b"}, .folder_count = 1},
        .working = ".",
        .file_count = 2,
        .files = {{.path = "src/k.hip"}, {.path = "a/b/..h"}}};
    static struct kernel_recipe recipe;
    static uint8_t room[ROOM];
    struct writer w = writer_over(room, sizeof room);
    kernel_recipe_write(&w, &made);
    const struct slice bytes = spoiled(in, (struct slice){w.data, w.size});
    const bool is_read = kernel_recipe_read(&recipe, bytes);
    if (is_read) {
        check_inside(recipe.working);
        for (uint32_t i = 0; i < recipe.request.folder_count; i++) check_inside(recipe.request.folders[i]);
        for (uint32_t i = 0; i < recipe.file_count; i++) check_inside(recipe.files[i].path);
        w.size = 0;
        kernel_recipe_write(&w, &recipe);
        check(w.size == bytes.size && memcmp(w.data, bytes.data, w.size) == 0);
    }
    free((void *)(uintptr_t)bytes.data);
    return is_read;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct reader in = reader_over(data, size);
    const bool has_recipe = read_recipe(&in), has_log = read_log(&in);
    check((has_recipe && has_log) || size > 0);  // without a change the fuzzer must reach the end
    return 0;
}
