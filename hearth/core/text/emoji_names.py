"""Slack's names of emoji that no rule gives, each with its hexadecimal code points.

packaging/derive_slack_emoji.py derives them from emojibase-data (MIT License).
"""

NAMES = """
+1=1f44d -1=1f44e 100=1f4af 1234=1f522 8ball=1f3b1 a=1f170 ab=1f18e abc=1f524 abcd=1f521
accept=1f251 alien=1f47d angel=1f47c anger=1f4a2 angry=1f620 anguished=1f627 apple=1f34e
arrow_backward=25c0 arrow_double_down=23ec arrow_double_up=23eb arrow_down=2b07
arrow_down_small=1f53d arrow_forward=25b6 arrow_heading_down=2935 arrow_heading_up=2934
arrow_left=2b05 arrow_lower_left=2199 arrow_lower_right=2198 arrow_right=27a1 arrow_right_hook=21aa
arrow_up=2b06 arrow_up_down=2195 arrow_up_small=1f53c arrow_upper_left=2196 arrow_upper_right=2197
arrows_clockwise=1f503 arrows_counterclockwise=1f504 art=1f3a8 artist=1f9d1+200d+1f3a8
astonished=1f632 astronaut=1f9d1+200d+1f680 atm=1f3e7 b=1f171 back=1f519 bald_man=1f468+200d+1f9b2
bald_person=1f9d1+200d+1f9b2 bald_woman=1f469+200d+1f9b2 bamboo=1f38d bangbang=203c barber=1f488
barely_sunny=1f325 basketball=1f3c0 bear=1f43b bee=1f41d beer=1f37a beers=1f37b beginner=1f530
bento=1f371 bike=1f6b2 birthday=1f382 black_bird=1f426+200d+2b1b black_cat=1f408+200d+2b1b
black_circle=26ab black_joker=1f0cf black_left_pointing_double_triangle_with_vertical_bar=23ee
black_right_pointing_double_triangle_with_vertical_bar=23ed
black_right_pointing_triangle_with_double_vertical_bar=23ef blond-haired-man=1f471+200d+2642
blond-haired-woman=1f471+200d+2640 blue_car=1f699 blush=1f60a boat=26f5 book=1f4d6 boom=1f4a5
boot=1f462 bow=1f647 bricks=1f9f1 broken_chain=26d3+200d+1f4a5 brown_mushroom=1f344+200d+1f7eb
bulb=1f4a1 bullettrain_front=1f685 bullettrain_side=1f684 busstop=1f68f cake=1f370 calendar=1f4c6
calling=1f4f2 camel=1f42b capital_abcd=1f520 car=1f697 cat2=1f408 cat=1f431 cd=1f4bf champagne=1f37e
chart=1f4b9 checkered_flag=1f3c1 chess_pawn=265f city_sunrise=1f307 city_sunset=1f306 cl=1f191
clap=1f44f clapper=1f3ac clock1030=1f565 clock10=1f559 clock1130=1f566 clock11=1f55a clock1230=1f567
clock12=1f55b clock130=1f55c clock1=1f550 clock230=1f55d clock2=1f551 clock330=1f55e clock3=1f552
clock430=1f55f clock4=1f553 clock530=1f560 clock5=1f554 clock630=1f561 clock6=1f555 clock730=1f562
clock7=1f556 clock830=1f563 clock8=1f557 clock930=1f564 clock9=1f558 clubs=2663 cn=1f1e8+1f1f3
cocktail=1f378 coffee=2615 cold_face=1f976 cold_sweat=1f630 collision=1f4a5 computer=1f4bb
confounded=1f616 confused=1f615 congratulations=3297 construction=1f6a7 cook=1f9d1+200d+1f373
cool=1f192 cop=1f46e copyright=00a9 corn=1f33d couple=1f46b couplekiss=1f48f cow2=1f404 cow=1f42e
crossed_fingers=1f91e cry=1f622 cupid=1f498 curly_haired_man=1f468+200d+1f9b1
curly_haired_person=1f9d1+200d+1f9b1 curly_haired_woman=1f469+200d+1f9b1 curry=1f35b dancers=1f46f
dart=1f3af dash=1f4a8 date=1f4c5 de=1f1e9+1f1ea deaf_man=1f9cf+200d+2642 deaf_woman=1f9cf+200d+2640
diamonds=2666 disappointed=1f61e disappointed_relieved=1f625 dizzy=1f4ab dna=1f9ec
do_not_litter=1f6af dog2=1f415 dog=1f436 dollar=1f4b5 dolls=1f38e donkey=1facf e-mail=1f4e7
earth_africa=1f30d earth_americas=1f30e earth_asia=1f30f eggplant=1f346 eight=0038+20e3 eject=23cf
email=2709 end=1f51a envelope_with_arrow=1f4e9 es=1f1ea+1f1f8 euro=1f4b6 exclamation=2757
exploding_head=1f92f expressionless=1f611 eye-in-speech-bubble=1f441+200d+1f5e8
face_exhaling=1f62e+200d+1f4a8 face_in_clouds=1f636+200d+1f32b face_vomiting=1f92e
face_with_bags_under_eyes=1fae9 face_with_hand_over_mouth=1f92d face_with_head_bandage=1f915
face_with_raised_eyebrow=1f928 face_with_spiral_eyes=1f635+200d+1f4ab
face_with_symbols_on_mouth=1f92c facepunch=1f44a factory_worker=1f9d1+200d+1f3ed
family_adult_adult_child=1f9d1+200d+1f9d1+200d+1f9d2
family_adult_adult_child_child=1f9d1+200d+1f9d1+200d+1f9d2+200d+1f9d2
family_adult_child=1f9d1+200d+1f9d2 family_adult_child_child=1f9d1+200d+1f9d2+200d+1f9d2
farmer=1f9d1+200d+1f33e fast_forward=23e9 fax=1f4e0 fearful=1f628 feet=1f43e
female-artist=1f469+200d+1f3a8 female-astronaut=1f469+200d+1f680
female-construction-worker=1f477+200d+2640 female-cook=1f469+200d+1f373
female-detective=1f575+200d+2640 female-doctor=1f469+200d+2695
female-factory-worker=1f469+200d+1f3ed female-farmer=1f469+200d+1f33e
female-firefighter=1f469+200d+1f692 female-guard=1f482+200d+2640 female-judge=1f469+200d+2696
female-mechanic=1f469+200d+1f527 female-office-worker=1f469+200d+1f4bc female-pilot=1f469+200d+2708
female-police-officer=1f46e+200d+2640 female-scientist=1f469+200d+1f52c
female-singer=1f469+200d+1f3a4 female-student=1f469+200d+1f393 female-teacher=1f469+200d+1f3eb
female-technologist=1f469+200d+1f4bb female_elf=1f9dd+200d+2640 female_fairy=1f9da+200d+2640
female_genie=1f9de+200d+2640 female_mage=1f9d9+200d+2640 female_superhero=1f9b8+200d+2640
female_supervillain=1f9b9+200d+2640 female_vampire=1f9db+200d+2640 female_zombie=1f9df+200d+2640
fingerprint=1fac6 firefighter=1f9d1+200d+1f692 first_quarter_moon=1f313 fish_cake=1f365 fist=270a
five=0035+20e3 flag-england=1f3f4+e0067+e0062+e0065+e006e+e0067+e007f flag-sark=1f1e8+1f1f6
flag-scotland=1f3f4+e0067+e0062+e0073+e0063+e0074+e007f
flag-wales=1f3f4+e0067+e0062+e0077+e006c+e0073+e007f flags=1f38f flashlight=1f526 fleur_de_lis=269c
flipper=1f42c flushed=1f633 flute=1fa88 folding_hand_fan=1faad football=1f3c8 four=0034+20e3
fr=1f1eb+1f1f7 free=1f193 fried_egg=1f373 fries=1f35f frog=1f438 frowning=1f626 fuelpump=26fd
full_moon=1f315 gb=1f1ec+1f1e7 gem=1f48e gift=1f381 gift_heart=1f49d ginger_root=1fada golf=26f3
goose=1fabf grey_exclamation=2755 grey_heart=1fa76 grey_question=2754 grimacing=1f62c grin=1f601
grinning=1f600 gun=1f52b hair_pick=1faae hamster=1f439 hand=270b hankey=1f4a9 harp=1fa89
hash=0023+20e3 hatched_chick=1f425 head_shaking_horizontally=1f642+200d+2194
head_shaking_vertically=1f642+200d+2195 headphones=1f3a7 health_worker=1f9d1+200d+2695
hear_no_evil=1f649 heart=2764 heart_eyes=1f60d heart_eyes_cat=1f63b heart_on_fire=2764+200d+1f525
heartbeat=1f493 heartpulse=1f497 hearts=2665 heavy_exclamation_mark=2757 high_brightness=1f506
high_heel=1f460 horse=1f434 hot_face=1f975 hotdog=1f32d hotsprings=2668 hourglass_flowing_sand=23f3
house=1f3e0 hushed=1f62f hyacinth=1fabb icecream=1f366 id=1f194 ideograph_advantage=1f250
infinity=267e innocent=1f607 interrobang=2049 iphone=1f4f1 it=1f1ee+1f1f9 jack_o_lantern=1f383
japan=1f5fe jellyfish=1fabc jigsaw=1f9e9 joy=1f602 joy_cat=1f639 jp=1f1ef+1f1f5
judge=1f9d1+200d+2696 keycap_star=002a+20e3 khanda=1faaf kiss=1f48b kissing=1f617 kissing_cat=1f63d
kissing_closed_eyes=1f61a kissing_heart=1f618 kissing_smiling_eyes=1f619 knife=1f52a
knife_fork_plate=1f37d koko=1f201 kr=1f1f0+1f1f7 lacrosse=1f94d ladybug=1f41e lantern=1f3ee
last_quarter_moon=1f317 laughing=1f606 leafless_tree=1fabe leaves=1f343 leftwards_pushing_hand=1faf7
light_blue_heart=1fa75 lightning=1f329 lightning_cloud=1f329 lime=1f34b+200d+1f7e9 link=1f517
lips=1f444 loop=27bf loud_sound=1f50a loudspeaker=1f4e2 low_brightness=1f505 m=24c2 mag=1f50d
mag_right=1f50e mahjong=1f004 mailbox=1f4eb mailbox_closed=1f4ea mailbox_with_mail=1f4ec
mailbox_with_no_mail=1f4ed male-artist=1f468+200d+1f3a8 male-astronaut=1f468+200d+1f680
male-construction-worker=1f477+200d+2642 male-cook=1f468+200d+1f373 male-detective=1f575+200d+2642
male-doctor=1f468+200d+2695 male-factory-worker=1f468+200d+1f3ed male-farmer=1f468+200d+1f33e
male-firefighter=1f468+200d+1f692 male-guard=1f482+200d+2642 male-judge=1f468+200d+2696
male-mechanic=1f468+200d+1f527 male-office-worker=1f468+200d+1f4bc male-pilot=1f468+200d+2708
male-police-officer=1f46e+200d+2642 male-scientist=1f468+200d+1f52c male-singer=1f468+200d+1f3a4
male-student=1f468+200d+1f393 male-teacher=1f468+200d+1f3eb male-technologist=1f468+200d+1f4bb
male_elf=1f9dd+200d+2642 male_fairy=1f9da+200d+2642 male_genie=1f9de+200d+2642
male_mage=1f9d9+200d+2642 male_superhero=1f9b8+200d+2642 male_supervillain=1f9b9+200d+2642
male_vampire=1f9db+200d+2642 male_zombie=1f9df+200d+2642 man-biking=1f6b4+200d+2642
man-bouncing-ball=26f9+200d+2642 man-bowing=1f647+200d+2642 man-boy-boy=1f468+200d+1f466+200d+1f466
man-boy=1f468+200d+1f466 man-cartwheeling=1f938+200d+2642 man-facepalming=1f926+200d+2642
man-frowning=1f64d+200d+2642 man-gesturing-no=1f645+200d+2642 man-gesturing-ok=1f646+200d+2642
man-getting-haircut=1f487+200d+2642 man-getting-massage=1f486+200d+2642
man-girl-boy=1f468+200d+1f467+200d+1f466 man-girl-girl=1f468+200d+1f467+200d+1f467
man-girl=1f468+200d+1f467 man-golfing=1f3cc+200d+2642 man-heart-man=1f468+200d+2764+200d+1f468
man-juggling=1f939+200d+2642 man-kiss-man=1f468+200d+2764+200d+1f48b+200d+1f468
man-lifting-weights=1f3cb+200d+2642 man-man-boy-boy=1f468+200d+1f468+200d+1f466+200d+1f466
man-man-boy=1f468+200d+1f468+200d+1f466 man-man-girl-boy=1f468+200d+1f468+200d+1f467+200d+1f466
man-man-girl-girl=1f468+200d+1f468+200d+1f467+200d+1f467 man-man-girl=1f468+200d+1f468+200d+1f467
man-mountain-biking=1f6b5+200d+2642 man-playing-handball=1f93e+200d+2642
man-playing-water-polo=1f93d+200d+2642 man-pouting=1f64e+200d+2642 man-raising-hand=1f64b+200d+2642
man-rowing-boat=1f6a3+200d+2642 man-running=1f3c3+200d+2642 man-shrugging=1f937+200d+2642
man-surfing=1f3c4+200d+2642 man-swimming=1f3ca+200d+2642 man-tipping-hand=1f481+200d+2642
man-walking=1f6b6+200d+2642 man-wearing-turban=1f473+200d+2642
man-with-bunny-ears-partying=1f46f+200d+2642
man-woman-boy-boy=1f468+200d+1f469+200d+1f466+200d+1f466 man-woman-boy=1f468+200d+1f469+200d+1f466
man-woman-girl-boy=1f468+200d+1f469+200d+1f467+200d+1f466
man-woman-girl-girl=1f468+200d+1f469+200d+1f467+200d+1f467
man-woman-girl=1f468+200d+1f469+200d+1f467 man-wrestling=1f93c+200d+2642
man_climbing=1f9d7+200d+2642 man_feeding_baby=1f468+200d+1f37c man_in_lotus_position=1f9d8+200d+2642
man_in_manual_wheelchair=1f468+200d+1f9bd
man_in_manual_wheelchair_facing_right=1f468+200d+1f9bd+200d+27a1
man_in_motorized_wheelchair=1f468+200d+1f9bc
man_in_motorized_wheelchair_facing_right=1f468+200d+1f9bc+200d+27a1
man_in_steamy_room=1f9d6+200d+2642 man_in_tuxedo=1f935+200d+2642 man_kneeling=1f9ce+200d+2642
man_kneeling_facing_right=1f9ce+200d+2642+200d+27a1
man_running_facing_right=1f3c3+200d+2642+200d+27a1 man_standing=1f9cd+200d+2642
man_walking_facing_right=1f6b6+200d+2642+200d+27a1 man_with_beard=1f9d4+200d+2642
man_with_probing_cane=1f468+200d+1f9af man_with_veil=1f470+200d+2642
man_with_white_cane_facing_right=1f468+200d+1f9af+200d+27a1 maracas=1fa87 mask=1f637 massage=1f486
mechanic=1f9d1+200d+1f527 medal=1f396 medical_symbol=2695 mega=1f4e3
men-with-bunny-ears-partying=1f46f+200d+2642 men_holding_hands=1f46c mending_heart=2764+200d+1fa79
mens=1f6b9 mermaid=1f9dc+200d+2640 merman=1f9dc+200d+2642 middle_finger=1f595 money_mouth_face=1f911
moneybag=1f4b0 moon=1f314 moose=1face mortar_board=1f393 mostly_sunny=1f324 mouse2=1f401 mouse=1f42d
mrs_claus=1f936 muscle=1f4aa mute=1f507 mx_claus=1f9d1+200d+1f384 nail_care=1f485 new=1f195
new_moon=1f311 ng=1f196 nine=0039+20e3 no_bell=1f515 no_good=1f645 no_mouth=1f636 no_smoking=1f6ad
non-potable_water=1f6b1 notes=1f3b6 o2=1f17e o=2b55 ocean=1f30a office=1f3e2
office_worker=1f9d1+200d+1f4bc ok=1f197 ok_hand=1f44c ok_woman=1f646 on=1f51b one=0031+20e3
open_hands=1f450 open_mouth=1f62e parking=1f17f partly_sunny=26c5 partly_sunny_rain=1f326
partying_face=1f973 pea_pod=1fadb pencil2=270f pencil=1f4dd pensive=1f614
people_holding_hands=1f9d1+200d+1f91d+200d+1f9d1 persevere=1f623
person_feeding_baby=1f9d1+200d+1f37c person_in_manual_wheelchair=1f9d1+200d+1f9bd
person_in_manual_wheelchair_facing_right=1f9d1+200d+1f9bd+200d+27a1
person_in_motorized_wheelchair=1f9d1+200d+1f9bc
person_in_motorized_wheelchair_facing_right=1f9d1+200d+1f9bc+200d+27a1 person_in_tuxedo=1f935
person_kneeling_facing_right=1f9ce+200d+27a1 person_running_facing_right=1f3c3+200d+27a1
person_walking_facing_right=1f6b6+200d+27a1 person_with_probing_cane=1f9d1+200d+1f9af
person_with_white_cane_facing_right=1f9d1+200d+1f9af+200d+27a1 phoenix=1f426+200d+1f525 phone=260e
pig2=1f416 pig=1f437 pilot=1f9d1+200d+2708 pink_heart=1fa77 pirate_flag=1f3f4+200d+2620 pizza=1f355
pleading_face=1f97a point_down=1f447 point_left=1f448 point_right=1f449 point_up=261d
point_up_2=1f446 polar_bear=1f43b+200d+2744 poop=1f4a9 post_office=1f3e3 potable_water=1f6b0
pound=1f4b7 pouting_cat=1f63e pray=1f64f punch=1f44a put_litter_in_its_place=1f6ae question=2753
rabbit2=1f407 rabbit=1f430 racehorse=1f40e rage=1f621 rain_cloud=1f327 rainbow-flag=1f3f3+200d+1f308
raised_hands=1f64c raising_hand=1f64b ramen=1f35c recycle=267b red_car=1f697 red_circle=1f534
red_envelope=1f9e7 red_haired_man=1f468+200d+1f9b0 red_haired_person=1f9d1+200d+1f9b0
red_haired_woman=1f469+200d+1f9b0 registered=00ae relaxed=263a relieved=1f60c repeat=1f501
repeat_one=1f502 rewind=23ea rice=1f35a rice_scene=1f391 rightwards_pushing_hand=1faf8
rolled_up_newspaper=1f5de root_vegetable=1fadc rotating_light=1f6a8 ru=1f1f7+1f1fa running=1f3c3
sa=1f202 sake=1f376 salt=1f9c2 sandal=1f461 santa=1f385 satisfied=1f606 scientist=1f9d1+200d+1f52c
scissors=2702 scream=1f631 scream_cat=1f640 secret=3299 see_no_evil=1f648
service_dog=1f415+200d+1f9ba seven=0037+20e3 shaking_face=1fae8 shell=1f41a shirt=1f455 shit=1f4a9
shoe=1f45e shovel=1fa8f shushing_face=1f92b signal_strength=1f4f6 singer=1f9d1+200d+1f3a4
six=0036+20e3 six_pointed_star=1f52f ski=1f3bf skin-tone-2=1f3fb skin-tone-3=1f3fc skin-tone-4=1f3fd
skin-tone-5=1f3fe skin-tone-6=1f3ff sleeping=1f634 sleepy=1f62a small_red_triangle=1f53a
small_red_triangle_down=1f53b smile=1f604 smile_cat=1f638 smiley=1f603 smiley_cat=1f63a
smiling_face_with_3_hearts=1f970 smiling_imp=1f608 smirk=1f60f smirk_cat=1f63c smoking=1f6ac
snow_cloud=1f328 soap=1f9fc sob=1f62d soccer=26bd soon=1f51c sos=1f198 sound=1f509
space_invader=1f47e spades=2660 sparkler=1f387 speak_no_evil=1f64a splatter=1fadf spock-hand=1f596
star-struck=1f929 star2=1f31f star=2b50 stars=1f320 stew=1f372 stuck_out_tongue=1f61b
stuck_out_tongue_closed_eyes=1f61d stuck_out_tongue_winking_eye=1f61c student=1f9d1+200d+1f393
sun_behind_cloud=1f325 sun_behind_rain_cloud=1f326 sun_small_cloud=1f324 sunglasses=1f60e sunny=2600
sweat=1f613 sweat_drops=1f4a6 sweat_smile=1f605 sweet_potato=1f360 symbols=1f523 tada=1f389
tea=1f375 teacher=1f9d1+200d+1f3eb technologist=1f9d1+200d+1f4bb telephone=260e tennis=1f3be
the_horns=1f918 thread=1f9f5 three=0033+20e3 thumbsdown=1f44e thumbsup=1f44d tiger2=1f405
tiger=1f42f tm=2122 top=1f51d tophat=1f3a9 tornado=1f32a tornado_cloud=1f32a traffic_light=1f6a5
train2=1f686 train=1f68b transgender_flag=1f3f3+200d+26a7 transgender_symbol=26a7 trident=1f531
triumph=1f624 truck=1f69a tshirt=1f455 tv=1f4fa two=0032+20e3 u5272=1f239 u5408=1f234 u55b6=1f23a
u6307=1f22f u6708=1f237 u6709=1f236 u6e80=1f235 u7121=1f21a u7533=1f238 u7981=1f232 u7a7a=1f233
uk=1f1ec+1f1e7 unamused=1f612 underage=1f51e unlock=1f513 up=1f199 upside_down_face=1f643
us=1f1fa+1f1f8 v=270c vhs=1f4fc vs=1f19a walking=1f6b6 waning_crescent_moon=1f318
waning_gibbous_moon=1f316 warning=26a0 wave=1f44b waxing_crescent_moon=1f312
waxing_gibbous_moon=1f314 wc=1f6be weary=1f629 whale2=1f40b whale=1f433 wheelchair=267f
white_check_mark=2705 white_circle=26aa white_haired_man=1f468+200d+1f9b3
white_haired_person=1f9d1+200d+1f9b3 white_haired_woman=1f469+200d+1f9b3 wing=1fabd wink=1f609
wireless=1f6dc wolf=1f43a woman-biking=1f6b4+200d+2640 woman-bouncing-ball=26f9+200d+2640
woman-bowing=1f647+200d+2640 woman-boy-boy=1f469+200d+1f466+200d+1f466 woman-boy=1f469+200d+1f466
woman-cartwheeling=1f938+200d+2640 woman-facepalming=1f926+200d+2640 woman-frowning=1f64d+200d+2640
woman-gesturing-no=1f645+200d+2640 woman-gesturing-ok=1f646+200d+2640
woman-getting-haircut=1f487+200d+2640 woman-getting-massage=1f486+200d+2640
woman-girl-boy=1f469+200d+1f467+200d+1f466 woman-girl-girl=1f469+200d+1f467+200d+1f467
woman-girl=1f469+200d+1f467 woman-golfing=1f3cc+200d+2640 woman-heart-man=1f469+200d+2764+200d+1f468
woman-heart-woman=1f469+200d+2764+200d+1f469 woman-juggling=1f939+200d+2640
woman-kiss-man=1f469+200d+2764+200d+1f48b+200d+1f468
woman-kiss-woman=1f469+200d+2764+200d+1f48b+200d+1f469 woman-lifting-weights=1f3cb+200d+2640
woman-mountain-biking=1f6b5+200d+2640 woman-playing-handball=1f93e+200d+2640
woman-playing-water-polo=1f93d+200d+2640 woman-pouting=1f64e+200d+2640
woman-raising-hand=1f64b+200d+2640 woman-rowing-boat=1f6a3+200d+2640 woman-running=1f3c3+200d+2640
woman-shrugging=1f937+200d+2640 woman-surfing=1f3c4+200d+2640 woman-swimming=1f3ca+200d+2640
woman-tipping-hand=1f481+200d+2640 woman-walking=1f6b6+200d+2640
woman-wearing-turban=1f473+200d+2640 woman-with-bunny-ears-partying=1f46f+200d+2640
woman-woman-boy-boy=1f469+200d+1f469+200d+1f466+200d+1f466
woman-woman-boy=1f469+200d+1f469+200d+1f466
woman-woman-girl-boy=1f469+200d+1f469+200d+1f467+200d+1f466
woman-woman-girl-girl=1f469+200d+1f469+200d+1f467+200d+1f467
woman-woman-girl=1f469+200d+1f469+200d+1f467 woman-wrestling=1f93c+200d+2640
woman_and_man_holding_hands=1f46b woman_climbing=1f9d7+200d+2640 woman_feeding_baby=1f469+200d+1f37c
woman_in_lotus_position=1f9d8+200d+2640 woman_in_manual_wheelchair=1f469+200d+1f9bd
woman_in_manual_wheelchair_facing_right=1f469+200d+1f9bd+200d+27a1
woman_in_motorized_wheelchair=1f469+200d+1f9bc
woman_in_motorized_wheelchair_facing_right=1f469+200d+1f9bc+200d+27a1
woman_in_steamy_room=1f9d6+200d+2640 woman_in_tuxedo=1f935+200d+2640 woman_kneeling=1f9ce+200d+2640
woman_kneeling_facing_right=1f9ce+200d+2640+200d+27a1
woman_running_facing_right=1f3c3+200d+2640+200d+27a1 woman_standing=1f9cd+200d+2640
woman_walking_facing_right=1f6b6+200d+2640+200d+27a1 woman_with_beard=1f9d4+200d+2640
woman_with_probing_cane=1f469+200d+1f9af woman_with_veil=1f470+200d+2640
woman_with_white_cane_facing_right=1f469+200d+1f9af+200d+27a1 womans_flat_shoe=1f97f
women-with-bunny-ears-partying=1f46f+200d+2640 women_holding_hands=1f46d womens=1f6ba
woozy_face=1f974 worried=1f61f x=274c yarn=1f9f6 yen=1f4b4 yum=1f60b zany_face=1f92a zap=26a1
zero=0030+20e3 zipper_mouth_face=1f910 zzz=1f4a4
"""
