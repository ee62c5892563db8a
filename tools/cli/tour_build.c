#include "tools/cli/tour_build.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "hip/gpu/gpu_images.h"

static const char in_clone[] = "/zig-out/bin/mycel";
// Set for the program that this one becomes, so that a build which changed nothing isn't repeated for ever.
static const char completed[] = "MYCEL_BUILD_COMPLETED";

bool is_tour_build(void)
{
    return gpu_image_count == 0;
}

// Finds the clone in which the program lies. It must be this user's own, since its script will run.
static bool find_clone(const char *program, char clone[HOME_PATH_SIZE])
{
    const size_t size = strlen(program), tail = strlen(in_clone);
    if (size <= tail || strcmp(program + size - tail, in_clone) != 0) return false;
    snprintf(clone, HOME_PATH_SIZE, "%.*s", (int)(size - tail), program);
    char script[HOME_PATH_SIZE + 8];
    snprintf(script, sizeof script, "%s/zig.sh", clone);
    struct stat st;
    return lstat(script, &st) == 0 && st.st_uid == geteuid();
}

// The build neither reads the command's input nor writes to its output, which may be JSON.
static bool build_in(const char *clone)
{
    const pid_t child = fork();
    if (child == 0) {
        const int nothing = open("/dev/null", O_RDONLY);
        const bool is_apart = dup2(nothing, STDIN_FILENO) >= 0 && dup2(STDERR_FILENO, STDOUT_FILENO) >= 0;
        if (is_apart && chdir(clone) == 0) execl("./zig.sh", "./zig.sh", "build", (char *)NULL);
        _exit(127);
    }
    int status = 1;
    while (child > 0 && waitpid(child, &status, 0) < 0 && errno == EINTR) continue;
    return status == 0;
}

int tour_build_complete(struct call *call, const char *lacking)
{
    char clone[HOME_PATH_SIZE];
    if (!getenv(completed) && find_clone(call->program, clone)) {
        fprintf(stderr, "The tour's build lacks %s. Building the rest, once: ./zig.sh build\n", lacking);
        if (build_in(clone) && setenv(completed, "1", 1) == 0) execv(call->program, call->argv);
    }
    output_error(&call->out, core_error_name(CORE_ERR_NOT_FOUND),
                 "the tour's build lacks %s; run ./quickstart --build-only in its clone, and use the new "
                 "zig-out/bin/mycel",
                 lacking);
    return core_error_exit(CORE_ERR_NOT_FOUND);
}
