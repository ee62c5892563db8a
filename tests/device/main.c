// Everything that wants a real GPU: see README.md. Without one each test is skipped and a loud line says so.
//
//   test-device [bits|rates [TEST]]   only the tests of bits, only the rates, or one of them; both without a word
//   test-device short                 both, but for the training runs, which take longest on an emulated device
//   test-device fill GPU              holds all free memory of a GPU, such as nvidia:0, until standard input ends
//
// Run it in the root of the sources (it reads tests/golden). MYCEL_CUDA_LIBRARY, MYCEL_HIP_LIBRARY,
// MYCEL_CUBLAS_LIBRARY and MYCEL_BLAS_LIBRARY name other files than the usual ones.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "device/parts.h"

int main(int argc, char **argv)
{
    const char *only = argc > 1 ? argv[1] : "";
    int failed = 0;
    if (argc > 2 && !strcmp(only, "fill")) return fill_main(argv[2]);
    if (argc > 2) cmocka_set_test_filter(argv[2]);
    if (strcmp(only, "rates")) {
        failed += hip_gemm_main() + hip_attention_main() + hip_elements_main() + hip_rows_main() + hip_frozen_main();
        failed += hip_int8_main();
        failed += hip_tokens_main() + model_written_main();
        failed += hip_answer_main() + hip_recurrence_main() + hip_fast_main();
        if (strcmp(only, "short")) failed += model_golden_main() + model_int8_main() + model_adapter_main();
        failed += model_answer_main();
        failed += compare_tests();  // last: it asks which kernels were launched
    }
    fflush(stdout);
    if (strcmp(only, "bits")) failed += rates_tests();
    return failed ? 1 : 0;
}
