// Prism reads its options from a global while it loads. By default, it would take over the worker's messages.
Object.assign(globalThis, { Prism: { manual: true, disableWorkerMessageHandler: true } });
