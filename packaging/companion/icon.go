// Draws the tray icon.

package main

import (
	"bytes"
	_ "embed"
	"image"
	"image/color"
	"image/draw"
	"image/png"
	"math"
)

const (
	iconSize    = 64
	badgeRadius = 17
)

//go:embed icon.png
var logo []byte

// drawIcon returns the logo as a PNG. Its badge has a bar for mute, and a cross for deafen.
func drawIcon(call callStatus) []byte {
	base, err := png.Decode(bytes.NewReader(logo))
	if err != nil || !call.InCall {
		return logo
	}
	icon := image.NewNRGBA(base.Bounds())
	draw.Draw(icon, icon.Bounds(), base, image.Point{}, draw.Src)
	fill := color.NRGBA{0x23, 0xa5, 0x5a, 0xff}
	if call.Muted || call.Deafened {
		fill = color.NRGBA{0xda, 0x37, 0x3c, 0xff}
	}
	const center = iconSize - badgeRadius
	for y := range iconSize {
		for x := range iconSize {
			dx := float64(x-center) + 0.5
			dy := float64(y-center) + 0.5
			distance := math.Hypot(dx, dy)
			isOnBar := (call.Muted || call.Deafened) && math.Abs(dx+dy) < 4
			isOnCross := call.Deafened && math.Abs(dx-dy) < 4
			if distance < badgeRadius-4 && (isOnBar || isOnCross) {
				icon.Set(x, y, color.White)
			} else if distance < badgeRadius {
				icon.Set(x, y, fill)
			}
		}
	}
	var file bytes.Buffer
	_ = png.Encode(&file, icon) // Writing to memory can't fail.
	return file.Bytes()
}
