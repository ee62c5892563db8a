// Answers to the questions that build systems ask a compiler. They search the output for the vendors' phrases, so the
// answers have those, and say that this is mycel.
#include "tools/cc/cc.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/build_info.h"
#include "tools/cli/verbs.h"

static bool print_version(const struct cc_build *b)
{
    if (b->is_hipcc) {
        printf("HIP version: 6.2.0-mycel\n"
               "mycel " NODE_VERSION
               ", with the command line of a clang version for HIP. This isn't AMD's compiler.\n");
        return true;
    }
    if (!b->toolkit[0] && command_version(b->call)) return false;
    printf("mycel " NODE_VERSION " in the place of nvcc: NVIDIA (R) Cuda compiler driver\n"
           "This is mycel cc, and not NVIDIA's compiler.\n"
           "It takes the command line and the language of:\n"
           "Cuda compilation tools, release 12.0, V12.0.0\n"
           "Build cuda_12.0.mycel\n");
    return true;
}

static bool list_gpus(const char *prefix)
{
    static const int versions[] = {50, 52, 53, 60, 61, 62, 70, 72, 75, 80, 86, 87, 89, 90};
    for (size_t i = 0; i < sizeof versions / sizeof *versions; i++) printf("%s_%d\n", prefix, versions[i]);
    return true;
}

static bool ask_clang(struct cc_build *b)
{
    struct slice answer = {0};
    if (toolchain_find(&b->tools, &b->request)) return cc_fail(b, b->request.log);
    struct cc_words c = cc_clang(b, "");
    cc_add(&c, "%s", b->flags.question);
    const bool answered = cc_run(b, &c, &answer, NULL);
    if (answered) fwrite(answer.data, 1, answer.size, stdout);
    cc_release(&answer);
    return answered;
}

bool cc_answer(struct cc_build *b)
{
    const char *question = b->flags.question;
    if (cc_fits(question, "--toolkit")) return cc_update_toolkit(b) && puts(b->toolkit) >= 0;
    if (cc_fits(question, "-V --version")) return print_version(b);
    if (cc_fits(question, "-arch-ls --list-gpu-arch")) return list_gpus("compute");
    if (cc_fits(question, "-code-ls --list-gpu-code")) return list_gpus("sm");
    if (cc_fits(question, "-dryrun --dryrun")) return b->flags.is_verbose || cc_print_settings(b);
    if (!cc_fits(question, "-h --help")) return ask_clang(b);
    execl(b->call->program, b->call->program, "help", "cc", (char *)NULL);
    return cc_fail(b, "run 'mycel help cc'");
}

static bool is_on_path(const char *name)
{
    struct cc_words folders = {0};
    char path[PATH_MAX];
    const char *all = getenv("PATH");
    bool is_found = false;
    cc_add_split(&folders, all ? all : "", ":");
    for (size_t i = 0; i < folders.count && !is_found; i++)
        is_found = snprintf(path, sizeof path, "%s/%s", folders.all[i], name) < PATH_MAX && !access(path, X_OK);
    cc_free(&folders);
    return is_found;
}

// CMake takes the first word of the line with LIBRARIES as the program that links.
static void print_nvcc_settings(const char *top)
{
    fprintf(stderr, "#$ TOP=%s\n#$ INCLUDES=\"-I%s/include\"\n#$ LIBRARIES=\"-L%s/lib64\"\n", top, top, top);
    fprintf(stderr, "#$ mycel -arch compute_%d\n", CC_ARCH_OWN / 10);
    if (is_on_path("g++"))
        fprintf(stderr, "#$ g++");
    else
        fprintf(stderr, "#$ \"%s/llvm/bin/clang++\"", top);
    // A project's own -L may lead the vendor's names to the vendor's libraries, but not the first one.
    fprintf(stderr, " \"-L%s/lib64\" -lmycel_cudart -lcudadevrt -lcudart_static -lrt -lpthread -ldl\n", top);
}

bool cc_print_settings(struct cc_build *b)
{
    if (b->is_hipcc) {
        fprintf(stderr, "Found HIP installation: %s, version 6.2.0\nmycel -target-cpu gfx900 for all devices\n",
                b->toolkit);
        return true;
    }
    // For a script that calls `mycel cc` under the name nvcc. The build itself stays as it is without -v.
    const bool is_plain = !b->toolkit[0], has_folder = !is_plain || cc_update_toolkit(b);
    if (has_folder) print_nvcc_settings(b->toolkit);
    if (is_plain) b->toolkit[0] = 0;
    return has_folder;
}
