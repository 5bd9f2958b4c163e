// The place of the open profile and the user menu in the page. Both load when they are first opened.
import { createEffect, createMemo, type JSX, lazy, on, onCleanup, Show, Suspense } from "solid-js";
import { place } from "../store/place.ts";
import { dialog } from "./dialogs.ts";
import { TopLayer } from "./people/TopLayer.tsx";
import { listenForUserMenu, showUserMenu, userMenu } from "./people/userMenu.ts";
import { hideProfile, shownProfile } from "./profile.ts";
import { switching } from "./switcher.ts";

const Profile = lazy(() => import("./people/Profile.tsx"));
const UserContextMenu = lazy(() => import("./people/UserContextMenu.tsx"));

function closeBoth(): void {
  showUserMenu(null);
  hideProfile();
}

export function ProfileHost(): JSX.Element {
  listenForUserMenu();
  const channelId = createMemo(() => place().channel);
  createEffect(on([channelId, dialog, switching], closeBoth, { defer: true }));
  onCleanup(closeBoth);
  return (
    <>
      <Show when={shownProfile()} keyed>
        {(shown) => (
          <TopLayer>
            <Suspense>
              <Profile shown={shown} />
            </Suspense>
          </TopLayer>
        )}
      </Show>
      <Show when={userMenu()} keyed>
        {(target) => (
          <TopLayer>
            <Suspense>
              <UserContextMenu target={target} />
            </Suspense>
          </TopLayer>
        )}
      </Show>
    </>
  );
}
