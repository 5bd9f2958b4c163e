// The place of the open profile in the page. The profile itself loads when the first one is opened.
import { type JSX, lazy, Show, Suspense } from "solid-js";
import { backCloses } from "../ui/back.ts";
import { TopLayer } from "./people/TopLayer.tsx";
import { hideProfile, shownProfile } from "./profile.ts";

const Profile = lazy(() => import("./Profile.tsx"));

export function ProfileHost(): JSX.Element {
  backCloses(() => shownProfile() !== null, hideProfile);
  return (
    <Show when={shownProfile()} keyed>
      {(shown) => (
        <Suspense>
          <TopLayer>
            <Profile shown={shown} />
          </TopLayer>
        </Suspense>
      )}
    </Show>
  );
}
