// hw --test: prints the report of node/compute/hw_test.c. It is made to be pasted, so it names no user, host or folder.
#include <stdlib.h>
#include <string.h>

#include "hip/arrays/gpus/choice.h"
#include "core/json_values.h"
#include "node/clock.h"
#include "node/compute/hw.h"
#include "node/lending.h"
#include "node/task/gpus/job_trial.h"
#include "node/task/kernel/kernel_trial.h"
#include "node/sandbox/apparmor.h"
#include "tools/cli/client.h"
#include "tools/hw.h"
#include "tools/hw_programs.h"
#include "tools/lend.h"
#include "tools/application.h"

enum { INDENT = 12, LINE_SIZE = 1024 };

static void print_line(const char *lead, const char *text)
{
    char padded[INDENT + 1];
    snprintf(padded, sizeof padded, "  %-*s", INDENT - 2, lead);
    output_wrapped(stdout, INDENT, padded, text);
}

static void append(char line[LINE_SIZE], const char *text)
{
    const size_t used = strlen(line);
    snprintf(line + used, LINE_SIZE - used, "%s%s", used ? ", " : "", text);
}

static void append_figure(char line[LINE_SIZE], const json_t *o, const char *key, const char *unit)
{
    char text[96];
    const double value = field_number(o, key, 0);
    snprintf(text, sizeof text, value < 99.5 ? "%.3g %s" : "%.0f %s", value, unit);
    if (value > 0) append(line, text);
}

static void print_figures(const char *lead, const json_t *o, const char *key, const char *unit, const json_t *other,
                          const char *other_key, const char *other_unit)
{
    char line[LINE_SIZE] = "";
    append_figure(line, o, key, unit);
    if (other) append_figure(line, other, other_key, other_unit);
    if (line[0]) print_line(lead, line);
}

static void print_bits(const json_t *device, const json_t *test, bool gpu)
{
    char names[LINE_SIZE] = "", line[LINE_SIZE + 64];
    const char *reference = gpu ? "the CPU's" : "those of the portable kernels";
    size_t i;
    json_t *each;
    json_array_foreach(json_object_get(test, "differing"), i, each) append(names, json_string_value(each));
    if (names[0])
        snprintf(line, sizeof line, "DIFFER from %s: %s", reference, names);
    else
        snprintf(line, sizeof line, field_true(test, "compared") ? "equal %s" : "not all were compared with %s",
                 reference);
    print_line("bits", line);
    names[0] = 0;
    json_array_foreach(json_object_get(device, "failed_checks"), i, each)
    {
        snprintf(line, sizeof line, "%s %s", field_text(each, "name", ""), field_text(each, "state", ""));
        if (field_true(each, "matrix_units")) append(names, line);
        if (strcmp(field_text(each, "name", ""), "few-rows") == 0)
            print_line("", "the kernels for few rows differ from the tiled ones, which take their place");
    }
    snprintf(line, sizeof line, "checks of matrix units: %s", names);
    if (names[0]) print_line("", line);
}

static void print_kernel(const json_t *kernel)
{
    char line[LINE_SIZE];
    const char *state = field_text(kernel, "state", ""), *no_sandbox = field_text(kernel, "no_sandbox", "");
    const char *place = no_sandbox[0] ? "without a sandbox" : "in the sandbox";
    if (strcmp(state, "passed") == 0)
        snprintf(line, sizeof line, "a user's kernel ran rightly %s", place);
    else if (strcmp(state, "failed") == 0)
        snprintf(line, sizeof line, "a user's kernel FAILED %s: %s", place, field_text(kernel, "why", ""));
    else
        snprintf(line, sizeof line, "not tried: %s", field_text(kernel, "why", ""));
    print_line("kernels", line);
    snprintf(line, sizeof line, "lending it to kernels needs a sandbox: %s", no_sandbox);
    if (no_sandbox[0]) print_line("", line);
}

static void print_trial(const char *lead, const char *subject, const json_t *trial)
{
    char names[LINE_SIZE] = "", line[2 * LINE_SIZE];
    const char *state = field_text(trial, "state", ""), *why = field_text(trial, "why", "");
    const json_t *on_cores = json_object_get(trial, "on_cores");
    size_t i;
    json_t *each;
    if (!trial) return;
    json_array_foreach(json_object_get(trial, "differing"), i, each) append(names, json_string_value(each));
    if (strcmp(state, "passed") == 0)
        snprintf(line, sizeof line, "%s gave the CPU's bits%s", subject,
                 json_array_size(on_cores) ? ", but not all of it ran on the GPU:" : "");
    else if (strcmp(state, "failed") == 0)
        snprintf(line, sizeof line, "%s FAILED: %s%s%s", subject, why, names[0] ? " in " : "", names);
    else
        snprintf(line, sizeof line, "%s was left out: %s", subject, why);
    print_line(lead, line);
    json_array_foreach((json_t *)on_cores, i, each) print_line("", json_string_value(each));
}

static void append_sensor(char line[LINE_SIZE], const char *name, double value, const char *unit)
{
    char text[2 * TEXT_SIZE];
    if (value < 0)
        snprintf(text, sizeof text, "%s unknown", name);
    else
        snprintf(text, sizeof text, "%s %.0f %s", name, value, unit);
    append(line, text);
}

static void print_reading(const json_t *r)
{
    char line[LINE_SIZE], used[TEXT_SIZE], total[TEXT_SIZE], others[TEXT_SIZE] = "an unknown part";
    if (!r) return;
    if (field_number(r, "other_bytes", -1) >= 0) text_bytes(others, field_number(r, "other_bytes", 0));
    if (field_number(r, "used_bytes", -1) < 0)
        snprintf(line, sizeof line, "free memory unknown: %s", field_text(r, "why", "it wasn't read"));
    else
        snprintf(line, sizeof line, "%s of %s used, %s by other programs",
                 text_bytes(used, field_number(r, "used_bytes", 0)),
                 text_bytes(total, field_number(r, "total_bytes", 0)), others);
    print_line("readings", line);
    line[0] = 0;
    append_sensor(line, "utilisation", 100 * field_number(r, "utilisation", -1), "%");
    append_sensor(line, "temperature", field_number(r, "temperature_celsius", -1), "C");
    append_sensor(line, "power", field_number(r, "power_watts", -1), "W");
    print_line("", line);
}

static void print_device(const json_t *d)
{
    const json_t *test = json_object_get(d, "test");
    const char *name = field_text(d, "name", "");
    const bool gpu = strcmp(name, "cpu") != 0;
    char line[LINE_SIZE], size[TEXT_SIZE];
    printf("\n%s: %s\n", name, !test ? "not usable" : field_true(test, "passed") ? "passed" : "FAILED");
    if (!test) {
        print_line("error", field_text(d, "why", "it cannot be used"));
        print_reading(json_object_get(d, "reading"));
        return;
    }
    if (gpu)
        snprintf(line, sizeof line, "%s, %s, image %s, driver %s", field_text(d, "model", ""),
                 text_bytes(size, field_number(d, "memory_bytes", 0)), field_text(d, "image", ""),
                 field_text(d, "driver", ""));
    else
        snprintf(line, sizeof line, "%s, %s", text_things(size, field_number(d, "threads", 1), "thread"),
                 field_text(d, "image", ""));
    print_line("device", line);
    print_reading(json_object_get(d, "reading"));
    print_bits(d, test, gpu);
    if (field_text(test, "error", "")[0]) print_line("error", field_text(test, "error", ""));
    if (json_object_get(test, "kernel")) print_kernel(json_object_get(test, "kernel"));
    print_trial("arrays", "a loop over arrays", json_object_get(test, "arrays"));
    print_trial("programs", "a whole CUDA program", json_object_get(test, "program"));
    print_figures("products", d, "gflops", "GFLOP/s in fp32", test, "integer_gops", "GOP/s in 8 bits");
    print_figures("memory", d, "gbytes_per_s", "GB/s", NULL, NULL, NULL);
    snprintf(line, sizeof line, "%s, without a head; %.0f tokens a pass", field_text(test, "model", ""),
             field_number(test, "tokens", 0));
    if (field_text(test, "model", "")[0]) print_line("model", line);
    print_figures("answers", test, "prompt_tokens_per_s", "tokens/s read", test, "written_tokens_per_s", "written");
    print_figures("training", test, "lesson_tokens_per_s", "tokens/s in lesson-q8", test, "fp32_tokens_per_s",
                  "in repro-fp32");
}

static void print_jobs(const json_t *jobs)
{
    bool is_restricted = false;
    size_t i;
    json_t *job;
    if (json_array_size(jobs)) printf("\njobs:\n");
    json_array_foreach((json_t *)jobs, i, job)
    {
        const char *state = field_text(job, "state", ""), *why = field_text(job, "why", "");
        char line[LINE_SIZE] = "its driver starts in a job's sandbox, and shows this GPU alone";
        if (strcmp(state, "passed") != 0)
            snprintf(line, sizeof line, "%s: %s", strcmp(state, "failed") == 0 ? "FAILED" : state, why);
        print_line(field_text(job, "device", ""), line);
        if (field_text(job, "remedy", NULL)) print_line("", field_text(job, "remedy", ""));
        is_restricted |= strstr(why, APPARMOR_CAUSE) != NULL;
    }
    if (!is_restricted) return;
    printf("This allows the sandbox:\n");
    lend_print_apparmor_cure(stdout);
}

static void print_pytorch(const json_t *trial, bool has_gpu)
{
    const char *state = field_text(trial, "state", ""), *why = field_text(trial, "why", "");
    char devices[LINE_SIZE] = "", line[2 * LINE_SIZE];
    size_t i;
    json_t *device;
    const bool is_lent = field_true(trial, "lent");
    if (!has_gpu && !is_lent && strcmp(state, "not tried") == 0) return;
    printf("\nPyTorch: %s\n", strcmp(state, "failed") == 0 ? "FAILED" : state);
    json_array_foreach(json_object_get(trial, "devices"), i, device) append(devices, json_string_value(device));
    snprintf(line, sizeof line, "rounds of mycel.torch.together on %s, with PyTorch %s", devices,
             field_text(trial, "version", ""));
    if (devices[0]) print_line("training", line);
    if (strcmp(state, "passed") == 0)
        print_line("ranks", "two of mycel torchrun, with DDP, if PyTorch is 2.4 or newer");
    if (devices[0])
        print_line("python", is_lent ? "the lent environment, in the sandbox"
                                     : "python3, outside of the sandbox, since this peer has no --lend-python");
    if (why[0]) print_line("cause", why);
}

// The folder stands as the shell's word for it, so that the report names no user.
static void print_setting(void)
{
    const char *config = getenv("XDG_CONFIG_HOME");
    const char *folder = config && *config == '/' ? "\"$XDG_CONFIG_HOME\"" : "~/.config";
    printf("\nThis makes GPUs the default for your programs and arrays:\n"
           "  mkdir -p %s/mycel\n  echo gpu > %s/" ARRAY_DEFAULT_FILE "\n"
           "MYCEL_ON=cpu overrides it.\n",
           folder, folder);
}

static void print_report(const struct call *call, const json_t *hw)
{
    const json_t *test = json_object_get(hw, "test"), *devices = json_object_get(hw, "devices");
    bool unstored = false;
    printf("%-8s %s on Linux %.40s, %s\n", "mycel", field_text(test, "version", ""), field_text(test, "linux", ""),
           field_text(test, "architecture", ""));
    hw_print_machine(json_object_get(hw, "machine"));
    hw_print_idle_cards(&call->out, json_object_get(json_object_get(hw, "machine"), "pci"), devices);
    for (size_t i = 0; i < json_array_size(devices); i++) {
        const json_t *trial = json_object_get(json_array_get(devices, i), "test");
        print_device(json_array_get(devices, i));
        unstored = unstored || (i && field_true(trial, "passed") && !field_true(trial, "stored"));
    }
    print_jobs(json_object_get(test, "jobs"));
    print_pytorch(json_object_get(test, "pytorch"), json_array_size(devices) > 1);
    printf("\n%s in %.0f s%s\n", field_true(test, "passed") ? "passed" : "FAILED", field_number(test, "seconds", 0),
           json_array_size(devices) > 1 ? "" : "; no GPU was found");
    if (field_true(test, "passed") && json_array_size(devices) > 1) print_setting();
    fflush(stdout);
    if (unstored)
        output_note(&call->out, "The result wasn't stored, and training uses matrix units only after that: run the "
                                "test again after 'mycel init' or 'mycel join', as the peer's user.");
    if (json_array_size(devices) > 1) output_note(&call->out, "Please paste this report into an issue of mycel.");
}

int command_hw_test(struct call *call)
{
    struct node_failure why = {0};
    json_t *hw;
    const struct device_kernels *kernels = application_get()->kernels;
    if (!kernels) {
        output_error(&call->out, "UNSUPPORTED", "this program has no kernels to test; build it without -Dllm=false");
        return core_error_exit(CORE_ERR_UNSUPPORTED);
    }
    output_note(&call->out, "Testing each device; this takes a few minutes at most.");
    const uint64_t begun_ms = node_clock_ms();
    const enum core_err err = node_hw_test(call->home, kernels, &hw, &why);
    if (err) {
        output_error(&call->out, core_error_name(err), "%s; %s", why.what, why.remedy);
        return core_error_exit(err);
    }
    kernel_trial_add(hw);
    json_t *lending = client_ask_quietly(call->home, "lend", NULL, CLIENT_PATIENCE_MS);
    if (!lending) lending = lending_read_last(call->home);
    job_trial_add(hw, field_true(lending, "hides_amd_nodes"));
    hw_programs_add(hw, call->program, lending);
    json_decref(lending);
    json_object_set_new(json_object_get(hw, "test"), "seconds",
                        json_number((double)(node_clock_ms() - begun_ms) / 1e3));
    const bool passed = field_true(json_object_get(hw, "test"), "passed");
    if (call->out.json) {
        output_json(hw);
    } else {
        print_report(call, hw);
        json_decref(hw);
    }
    return passed ? 0 : core_error_exit(CORE_ERR_VERIFY_FAILED);
}
