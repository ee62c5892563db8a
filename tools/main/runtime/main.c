// The runtime alone (-Dllm=false): the command line, and the peer that it starts.
#include "tools/lab/verbs.h"
#include "tools/cli/call.h"

int main(int argc, char **argv)
{
    return tools_main(argc, argv, lab_run_verb);
}
