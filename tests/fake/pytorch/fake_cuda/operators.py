"""The replacement of PyTorch's CUDA kernels. An operator that this misses ends the process at its launch."""
import faulthandler
import re
import warnings
from collections.abc import Callable

import torch
from torch import Tensor
from torch._ops import OpOverload

from .launch import Launch
from .runtime import library

CYCLES_PER_NS = 2
# These launch no kernel: they allocate, copy through the runtime, or call other operators.
KEPT = re.compile(r"empty.*|set_|resize_|resize_as_|record_stream|_local_scalar_dense|is_set_to|is_pinned|_pin_memory"
                  r"|_efficientzerotensor")
# These have one implementation for all devices, which then chooses a kernel without the dispatcher.
SELF_DISPATCHING = ("aten::copy_", "aten::convolution", "aten::convolution_backward")

_kernels = torch.library.Library("aten", "IMPL")  # The registrations last as long as this object.
_frames = torch._C._dynamo.eval_frame


def _launch(operator: OpOverload, /, *args: object, **kwargs: object) -> object:
    return Launch(operator).run(*args, **kwargs)


def _call_generic(operator: OpOverload, /, *args: object, **kwargs: object) -> object:
    """Calls an implementation that suits all devices. Ours hides it for CUDA, but the CPU's key still leads to it."""
    return operator.redispatch(torch._C.DispatchKeySet(torch._C.DispatchKey.CPU), *args, **kwargs)


def _copy(operator: OpOverload, to: Tensor, source: Tensor | float, non_blocking: bool = False) -> object:
    """Between devices, PyTorch's own code runs, with its waits, events and care for pinned memory."""
    if isinstance(source, Tensor) and to.device != source.device:
        return _call_generic(operator, to, source, non_blocking)
    return _launch(operator, to, source)


def _softmax(operator: OpOverload, tensor: Tensor, dim: int, half_to_float: bool, **out: Tensor) -> object:
    """Only CUDA's kernel converts on the way."""
    return _launch(operator, tensor.float() if half_to_float else tensor, dim, False, **out)


def _softmax_backward(operator: OpOverload, gradient: Tensor, output: Tensor, dim: int, dtype: torch.dtype,
                      **out: Tensor) -> object:
    return _launch(operator, gradient, output, dim, gradient.dtype, **out).to(dtype)


def _dropout(_: OpOverload, tensor: Tensor, share: float, train: bool | None) -> object:
    """The CPU's kernel would draw from the CPU's generator."""
    kept = 1 if train is False else 1 - share
    mask = torch.empty_like(tensor, dtype=torch.bool).bernoulli_(kept)
    return tensor * mask / (kept or 1), mask


def _remainder(operator: OpOverload, tensor: Tensor, other: Tensor | float, **out: Tensor) -> object:
    """Python gets a wrapped number as a plain one, which this operator doesn't take back."""
    if operator._overloadname.startswith("Tensor") and not isinstance(other, Tensor):
        other = torch.tensor(other, dtype=torch.result_type(tensor, other), device="cpu")
    return _launch(operator, tensor, other, **out)


SPECIAL = {"copy_": _copy, "native_dropout": _dropout, "_softmax": _softmax, "_log_softmax": _softmax,
           "_softmax_backward_data": _softmax_backward, "_log_softmax_backward_data": _softmax_backward,
           "remainder": _remainder}


def _make_kernel(name: str, overload: str) -> Callable[..., object]:
    # Lists may span devices. The generic code calls an operator for each tensor.
    compute = _call_generic if name.startswith("_foreach_") else SPECIAL.get(name, _launch)

    def kernel(*args: object, **kwargs: object) -> object:
        # A real kernel is invisible to torch.compile, subclasses, autograd and autocast.
        tracer = _frames.set_eval_frame(None)
        try:
            with (torch._C.DisableTorchFunction(), torch._C._AutoDispatchBelowADInplaceOrView(),
                  torch._C._DisableAutocast()):
                return compute(getattr(getattr(torch.ops.aten, name), overload or "default"), *args, **kwargs)
        finally:
            _frames.set_eval_frame(tracer)

    if hasattr(_frames, "set_code_exec_strategy"):
        skip = _frames._FrameAction.SKIP
        _frames.set_code_exec_strategy(kernel.__code__, _frames._FrameExecStrategy(skip, skip))
    else:
        _frames.skip_code(kernel.__code__)
    return kernel


def _returns_view(name: str, overload: str) -> bool:
    results = torch._C._get_schema(f"aten::{name}", overload).returns
    return any(result.alias_info and not result.alias_info.is_write for result in results)


def _replace_kernels() -> None:
    for full_name in {*torch._C._dispatch_get_registrations_for_dispatch_key("CUDA"), *SELF_DISPATCHING}:
        namespace, _, operator = full_name.partition("::")
        name, _, overload = operator.partition(".")
        if namespace == "aten" and not KEPT.fullmatch(name) and not _returns_view(name, overload):
            _kernels.impl(full_name, _make_kernel(name, overload), "CUDA")
    if hasattr(torch.ops.aten, "_fused_rms_norm_backward"):  # It has no CPU kernel, so autograd must see the parts.
        _kernels.impl("_fused_rms_norm", torch.ops.aten._fused_rms_norm.default.decompose, "AutogradCUDA")


def _keep_busy(cycles: int) -> None:
    stream = torch.cuda.current_stream()
    library.fake_keep_busy(stream.device_index, stream.cuda_stream, int(cycles) // CYCLES_PER_NS)


def install() -> None:
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")  # PyTorch warns of replaced kernels.
        _replace_kernels()
    # These have no kernels for the CPU, so PyTorch must choose its plain operators.
    torch._C._set_cudnn_enabled(False)
    torch._C._set_sdp_use_flash(False)
    torch._C._set_sdp_use_mem_efficient(False)
    torch._C._set_sdp_use_cudnn(False)
    torch.cuda._sleep = _keep_busy
    torch.cuda._device_count_nvml = lambda: -1  # NVML would count the machine's real GPUs.
    faulthandler.enable(file=2)  # A guard that ends the process then shows the guilty line.
