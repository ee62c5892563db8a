//! tests/device: one program with all that only a real GPU can prove, and the folder that carries it to a machine with one.
const std = @import("std");
const layers = @import("layers.zig");
const sources = @import("sources.zig");

/// Unit tests of llm/ that run there too, each with its main under another name.
const borrowed = [_][]const u8{ "hip/gemm", "hip/attention", "hip/elements", "hip/rows", "hip/frozen", "hip/int8", "hip/answer", "hip/recurrence", "hip/fast", "hip/tokens", "model/written", "model/answer", "model/golden", "model/int8", "model/adapter" };

pub fn addSources(b: *std.Build, root: *std.Build.Module) void {
    root.addIncludePath(b.path("tests"));
    sources.addModule(b, root, .{ .name = "tests/device" }, &layers.flags, false);
    for (borrowed) |file| {
        const name = b.dupe(file);
        std.mem.replaceScalar(u8, name, '/', '_');
        const flags = std.mem.concat(b.allocator, []const u8, &.{
            &layers.flags,
            &.{ "-DMYCEL_TEST_DEVICE", b.fmt("-Dmain={s}_main", .{name}), "-Wno-missing-prototypes", "-Wno-unused-function" },
        }) catch @panic("OOM");
        root.addCSourceFile(.{ .file = b.path(b.fmt("tests/unit/llm/{s}.c", .{file})), .flags = flags });
    }
}

pub fn steps(b: *std.Build, exe: *std.Build.Step.Compile) void {
    const run = b.addSystemCommand(&.{"tests/run-unit"});
    run.addArgs(&.{ "device", "tests", "device.c" });
    run.addArtifactArg(exe);
    run.addArg(""); // no fake driver
    run.setEnvironmentVariable("MYCEL_SHOW", "1");
    const test_run = sources.asTest(b, run);
    test_run.stdio = .inherit;
    b.step("test:device", "What needs a GPU (tests/device)").dependOn(&test_run.step);
    const program = b.addInstallArtifact(exe, .{ .dest_dir = .{ .override = .{ .custom = "tests" } } });
    b.step("test-device", "Only build that, into zig-out/tests").dependOn(&program.step);
}

/// `programs` has bin/ and lib/, built for any Linux (build/portable.zig) with the libraries of `libraries`.
pub fn folderStep(b: *std.Build, programs: std.Build.LazyPath, libraries: std.Build.LazyPath) void {
    const package = b.addSystemCommand(&.{"build/package/device.sh"});
    package.setCwd(b.path("."));
    package.addDirectoryArg(programs);
    package.addDirectoryArg(libraries);
    package.addArg(b.getInstallPath(.prefix, "device"));
    package.has_side_effects = true;
    b.step("device", "The folder that checks and measures mycel on a GPU, into zig-out/device").dependOn(&package.step);
}
