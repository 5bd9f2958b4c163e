// A camera's background blur, which some browsers offer with the system's help.

/** Return whether the page can switch the blur. Some systems only report their own setting. */
export function offersBlur(camera: MediaStream | null): boolean {
  const capabilities = camera?.getVideoTracks()[0]?.getCapabilities?.();
  return capabilities?.backgroundBlur?.length === 2;
}

export function isBlurred(camera: MediaStream): boolean {
  return camera.getVideoTracks()[0]?.getSettings().backgroundBlur === true;
}

export async function applyBlur(camera: MediaStream | null, backgroundBlur: boolean): Promise<void> {
  const track = camera?.getVideoTracks()[0];
  if (!offersBlur(camera) || track?.getSettings().backgroundBlur === backgroundBlur) return;
  // Chromium rejects this constraint together with a size, and keeps the size anyway.
  await track?.applyConstraints({ backgroundBlur });
}
