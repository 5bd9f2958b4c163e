// The place of the open profile and the user menu in the page. Both load when they are first opened.
import { createEffect, createMemo, type JSX, on, onCleanup, Show, Suspense } from "solid-js";
import { lazy } from "../../ui/loading/lazy.ts";
import { place } from "../../store/shell/place.ts";
import { dialog } from "../shell/dialogs.ts";
import { lazyForm } from "../shell/lazyForm.ts";
import { TopLayer } from "./TopLayer.tsx";
import { listenForUserMenu, showUserMenu, userMenu } from "./userMenu.ts";
import { hideProfile, shownProfile } from "./profile.ts";
import { switching } from "../shell/keyboard/switcher.ts";

const Profile = lazyForm(() => import("./Profile.tsx"));
const UserContextMenu = lazy(() => import("./UserContextMenu.tsx"));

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
