// Resources that report and retry a failed request. Use this `createResource` instead of Solid's.
import { createResource as createSolidResource, type Resource } from "solid-js";
import { type Load, trackFailures } from "./failures.ts";

const loads = new WeakMap<Resource<unknown>, Load>();

/** Return the load behind a resource. */
export const loadOf = (resource: Resource<unknown>): Load | undefined => loads.get(resource);

function resourceFactory(kind: Load["kind"]): typeof createSolidResource {
  return ((...args: Parameters<typeof createSolidResource>) => {
    const [inner, actions] = createSolidResource(...args);
    const { initialValue } = args.at(-1) as { initialValue?: unknown };
    const load: Load = {
      kind,
      error: (): unknown => inner.error,
      loading: () => inner.loading,
      retry: () => void actions.refetch(),
    };
    trackFailures(load);
    // Solid throws when a failed resource is read, which would abort the update of the whole page.
    const resource = Object.defineProperties(() => (inner.error ? initialValue : inner()), {
      latest: { get: () => (inner.error ? initialValue : inner.latest) },
      state: { get: () => (inner.error ? "errored" : inner.state) },
      error: { get: load.error },
      loading: { get: load.loading },
    }) as Resource<unknown>;
    loads.set(resource, load);
    return [resource, actions];
  }) as typeof createSolidResource;
}

/** Create a resource. A network failure appears in its `LoadError`, or else in the page's status bar. */
export const createResource = resourceFactory("data");

/** Create a resource that retries silently, for details that the user didn't ask for. */
export const createBackgroundResource = resourceFactory("background");
