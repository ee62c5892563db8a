// `kernel run --record DIR`: keeps a launch on the mesh as a record (docs/record.md).
//
//   before the run   takes the sources, and proves in the sandbox that they compile to the same code
//   before the task's end   the peer sends the log; the objects are added; the draft is verified and published
//
// A record that fails after the run costs no results: they are printed, and then the command fails.
#include <stdlib.h>
#include <string.h>

#include "core/json_values.h"
#include "hip/user/cpu/cpu_image.h"
#include "node/task/inputs.h"
#include "tools/cli/client.h"
#include "tools/kernel/run.h"
#include "tools/kernel/sources.h"
#include "tools/record/replay_sandbox.h"
#include "tools/record/witnesses.h"

struct kernel_recording {
    struct record_draft draft;
    struct kernel_sources sources;
    int status;
    json_t *report;  // of the published record
};

static int refuse(const struct call *call, enum core_err err, const char *why)
{
    char text[REPLAY_WHY_SIZE];
    snprintf(text, sizeof text, "%s", *why ? why : core_error_text(err));
    output_safe(text);
    if (err != CORE_ERR_INTERRUPTED)
        output_error(&call->out, core_error_name(err), "this kernel can't be recorded: %s", text);
    return core_error_exit(err);
}

// ---- before the run ----

static bool has_same_code(const struct kernel_bundle *own, struct slice compiled)
{
    static struct kernel_bundle other;
    if (kernel_bundle_read(&other, compiled) || other.image_count != 1 || own->image_count != 1) return false;
    const struct slice a = own->images[0].code, b = other.images[0].code;
    return a.size == b.size && memcmp(a.data, b.data, a.size) == 0;
}

static int try_sources(struct call *call, struct kernel_run *run)
{
    static struct replay_sandbox sandbox;
    struct slice compiled = {0};
    int status = kernel_run_compile(call, run, UINT32_C(1) << (31 - __builtin_clz(kernel_cpu_targets())));
    if (status) return status;
    enum core_err err = replay_sandbox_open(&sandbox, call);
    const bool has_sandbox = err != CORE_ERR_REFUSED;
    if (!err) err = replay_sandbox_compile(&sandbox, &run->recording->sources, &compiled);
    if (!has_sandbox)
        kernel_run_warn(call, run, "without a sandbox here, nobody has tried whether the recorded source compiles");
    else if (err)
        status = refuse(call, err, sandbox.why);
    else if (!has_same_code(&run->bundle, compiled))
        status = refuse(call, CORE_ERR_USAGE,
                        "its source gives other code on another machine. Look for an #include with an absolute path, "
                        "for CPATH in place of -I, and for __FILE__ in a header, __DATE__ or __TIME__");
    replay_sandbox_close(&sandbox);
    free((void *)(uintptr_t)compiled.data);
    return status;
}

int kernel_record_begin(struct call *call, struct kernel_run *run)
{
    const char *folder = args_text(&call->args, "record", NULL);
    char why[KERNEL_LOG_SIZE];
    if (!folder) return 0;
    if (args_has(&call->args, "here"))
        return refuse(call, CORE_ERR_USAGE, "with --here no member signs its parts; leave that out");
    if (run->steps.split)
        return refuse(call, CORE_ERR_USAGE, "members sign no parts of a launch over rows; give @FILE for rows:@FILE");
    // Its buffer holds addresses, and its order depends on the device, yet a part's hash covers it.
    if (kernel_printed_parameter(&run->bundle.signature) >= 0)
        return refuse(call, CORE_ERR_USAGE, "it may call printf, whose buffer has no fixed bits; remove the call");
    struct kernel_recording *r = run->recording = calloc(1, sizeof *r);
    if (!r) return refuse(call, CORE_ERR_NO_MEMORY, "");
    client_catch_interrupts();
    const int status = record_draft_open(&r->draft, call, folder, "--record");
    if (status) return status;
    const enum core_err err = kernel_sources_take(&r->sources, &run->request, why);
    return err ? refuse(call, err, why) : try_sources(call, run);
}

// ---- after the run ----

static int add_bytes(struct record_draft *d, struct slice bytes, struct core_hash *root)
{
    const enum core_err err = record_object_root(bytes, root);
    return err ? refuse(d->call, err, "") : record_draft_add_object(d, root, &bytes, 1);
}

// The list is the one that the peer made of the files sent to it (mesh.c). The bundle is only named: nobody is to run
// it.
static int add_inputs(struct record_draft *d, const struct kernel_run *run)
{
    char name[32] = LAUNCHER_BUNDLE;
    struct task_inputs list = {0};
    struct task_input input = {.name = name, .size = run->request.bundle.size};
    struct slice encoded = {0};
    uint8_t *bytes = NULL;
    int status = 0;
    enum core_err err = record_object_root(run->request.bundle, &input.object);
    if (!err) err = task_inputs_add(&list, true, &input);
    for (uint32_t i = 0; i < run->launch.count && !err && !status; i++) {
        if (!kernel_is_sent(&run->launch.arguments[i])) continue;
        snprintf(name, sizeof name, LAUNCHER_INPUT, i);
        input.size = run->launch.arguments[i].value;
        status = add_bytes(d, (struct slice){run->buffers[i], input.size}, &input.object);
        err = task_inputs_add(&list, true, &input);
    }
    if (!err) err = task_inputs_write(&list, &bytes, &encoded.size);
    encoded.data = bytes;
    if (!status) status = err ? refuse(d->call, err, "") : add_bytes(d, encoded, &input.object);
    task_inputs_free(&list);
    free(bytes);
    return status;
}

static int receive_log(struct call *call, struct kernel_run *run, const char *task, const struct core_hash *recipe)
{
    struct kernel_results results = {0};
    json_t *answer;
    int status = kernel_run_results(call, run, &results);
    const struct core_hash hash = status ? (struct core_hash){0} : kernel_results_hash(&results, &run->launch);
    kernel_results_free(&results);
    if (status) return status;
    status = record_draft_receive(
        &run->recording->draft, "kernel_record",
        json_pack("{s:s, s:o, s:o}", "task", task, "recipe", json_hash(recipe), "results", json_hash(&hash)), NULL,
        &answer);
    json_decref(answer);
    return status;
}

static int verify_draft(const struct record_draft *d, json_t *report)
{
    static struct kernel_contents contents;
    struct record_folder f = {0};
    enum core_err err = sign_start();
    if (!err) err = record_folder_open(&f, d->path);
    if (!err) err = kernel_contents_read(&contents, &f);
    if (!err) witnesses_add_origin(&f, report);
    const int status = err ? refuse(d->call, err, f.why) : 0;
    kernel_log_free(&contents.log);
    record_folder_close(&f);
    return status;
}

void kernel_record_keep(struct call *call, struct kernel_run *run, const char *task)
{
    struct kernel_recording *r = run->recording;
    if (!r) return;
    const struct kernel_recipe *recipe = &r->sources.recipe;
    struct core_hash root;
    json_t *report = json_pack("{s:o}", "folder", output_text(r->draft.folder));
    const enum core_err err = record_object_root(r->sources.encoded, &root);
    int status = err ? refuse(call, err, "") : receive_log(call, run, task, &root);
    if (!status) status = record_draft_add_object(&r->draft, &root, &r->sources.encoded, 1);
    for (uint32_t i = 0; i < recipe->file_count && !status; i++)
        status = record_draft_add_object(&r->draft, &recipe->files[i].object, &r->sources.texts[i], 1);
    if (!status) status = add_inputs(&r->draft, run);
    if (!status) status = verify_draft(&r->draft, report);
    if (!status) status = record_draft_publish(&r->draft);
    r->status = status;
    if (status) json_decref(report);
    r->report = status ? NULL : report;
}

json_t *kernel_record_json(const struct kernel_run *run)
{
    return run->recording ? run->recording->report : NULL;
}

int kernel_record_end(const struct call *call, struct kernel_run *run)
{
    struct kernel_recording *r = run->recording;
    char files[TEXT_SIZE];
    if (!r) return 0;
    const int status = r->status;
    fflush(stdout);
    if (r->report && !call->out.json)
        output_note(&call->out,
                    "Wrote %s. Whoever gets it has the source (%s), the inputs and the workers' names, and can check "
                    "it: mycel record verify %s --replay",
                    r->draft.folder, text_things(files, r->sources.recipe.file_count, "file"), r->draft.folder);
    json_decref(r->report);
    record_draft_close(&r->draft);
    kernel_sources_free(&r->sources);
    free(r);
    run->recording = NULL;
    return status;
}
