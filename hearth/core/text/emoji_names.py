"""Names of emoji that no rule gives, each with its hexadecimal code points.

packaging/derive_slack_emoji.py derives them from emojibase-data (MIT License).
"""

NAMES = """
+1=1f44d -1=1f44e 100=1f4af 1234=1f522 8ball=1f3b1 a=1f170 ab=1f18e abc=1f524 abcd=1f521
accept=1f251 airplane_small=1f6e9 alien=1f47d angel=1f47c anger=1f4a2 anger_right=1f5ef angry=1f620
anguished=1f627 antenna_bars=1f4f6 apple=1f34e archery=1f3f9 arrow_backward=25c0
arrow_double_down=23ec arrow_double_up=23eb arrow_down=2b07 arrow_down_small=1f53d
arrow_forward=25b6 arrow_heading_down=2935 arrow_heading_up=2934 arrow_left=2b05
arrow_lower_left=2199 arrow_lower_right=2198 arrow_right=27a1 arrow_right_hook=21aa arrow_up=2b06
arrow_up_down=2195 arrow_up_small=1f53c arrow_upper_left=2196 arrow_upper_right=2197
arrows_clockwise=1f503 arrows_counterclockwise=1f504 art=1f3a8 artist=1f9d1+200d+1f3a8
asterisk=2a+20e3 astonished=1f632 astronaut=1f9d1+200d+1f680 atm=1f3e7 atom=269b b=1f171 back=1f519
back_arrow=1f519 back_of_hand=1f91a backpack=1f392 badminton=1f3f8 balance_scale=2696
bald_man=1f468+200d+1f9b2 bald_person=1f9d1+200d+1f9b2 bald_woman=1f469+200d+1f9b2 ballot_box=1f5f3
bamboo=1f38d bangbang=203c barber=1f488 barely_sunny=1f325 basketball=1f3c0 basketball_player=26f9
beach=1f3d6 beach_umbrella=26f1 bear=1f43b bee=1f41d beer=1f37a beers=1f37b beginner=1f530
bellhop=1f6ce bento=1f371 bike=1f6b2 biohazard=2623 birthday=1f382 black_bird=1f426+200d+2b1b
black_cat=1f408+200d+2b1b black_circle=26ab black_flag=1f3f4 black_joker=1f0cf
black_left_pointing_double_triangle_with_vertical_bar=23ee
black_right_pointing_double_triangle_with_vertical_bar=23ed
black_right_pointing_triangle_with_double_vertical_bar=23ef blond-haired-man=1f471+200d+2642
blond-haired-woman=1f471+200d+2640 blond-haired_man=1f471+200d+2642
blond-haired_woman=1f471+200d+2640 blond_haired_person=1f471 blue_car=1f699 blue_circle=1f535
blue_square=1f7e6 blush=1f60a boat=26f5 book=1f4d6 boom=1f4a5 boot=1f462 bow=1f647
boxing_gloves=1f94a breast_feeding=1f931 bricks=1f9f1 broken_chain=26d3+200d+1f4a5
brown_circle=1f7e4 brown_mushroom=1f344+200d+1f7eb brown_square=1f7eb bulb=1f4a1 bullet_train=1f685
bullettrain_front=1f685 bullettrain_side=1f684 busstop=1f68f cake=1f370 calendar=1f4c6
calendar_spiral=1f5d3 call_me=1f919 calling=1f4f2 camel=1f42b capital_abcd=1f520 car=1f697
card_box=1f5c3 cartwheel=1f938 castle=1f3f0 cat2=1f408 cat=1f431 cd=1f4bf champagne=1f37e
champagne_glass=1f942 chart=1f4b9 check_mark=2714 checkered_flag=1f3c1 cheese=1f9c0 chess_pawn=265f
chile=1f1e8+1f1f1 cigarette=1f6ac circled_m=24c2 city_dusk=1f306 city_sunrise=1f307
city_sunset=1f306 cl=1f191 clamp=1f5dc clap=1f44f clapper=1f3ac clinking_glass=1f942 clock1030=1f565
clock10=1f559 clock1130=1f566 clock11=1f55a clock1230=1f567 clock12=1f55b clock130=1f55c
clock1=1f550 clock230=1f55d clock2=1f551 clock330=1f55e clock3=1f552 clock430=1f55f clock4=1f553
clock530=1f560 clock5=1f554 clock630=1f561 clock6=1f555 clock730=1f562 clock7=1f556 clock830=1f563
clock8=1f557 clock930=1f564 clock9=1f558 clock=1f570 cloud_lightning=1f329 cloud_rain=1f327
cloud_snow=1f328 cloud_tornado=1f32a clown=1f921 club_suit=2663 clubs=2663 clutch_bag=1f45d
cn=1f1e8+1f1f3 cocktail=1f378 coffee=2615 cold_face=1f976 cold_sweat=1f630 collision=1f4a5
computer=1f4bb computer_disk=1f4bd confounded=1f616 confused=1f615 congo=1f1e8+1f1e9
congratulations=3297 construction=1f6a7 construction_site=1f3d7 cook=1f9d1+200d+1f373 cool=1f192
cop=1f46e copyright=00a9 corn=1f33d couch=1f6cb couple=1f46b couple_mm=1f468+200d+2764+200d+1f468
couple_with_heart_mm=1f468+200d+2764+200d+1f468
couple_with_heart_woman_man=1f469+200d+2764+200d+1f468
couple_with_heart_ww=1f469+200d+2764+200d+1f469 couple_ww=1f469+200d+2764+200d+1f469
couplekiss=1f48f couplekiss_mm=1f468+200d+2764+200d+1f48b+200d+1f468
couplekiss_ww=1f469+200d+2764+200d+1f48b+200d+1f469 cow2=1f404 cow=1f42e cowboy=1f920 crayon=1f58d
cricket_bat_ball=1f3cf cricket_game=1f3cf cross=271d crossed_fingers=1f91e cruise_ship=1f6f3
cry=1f622 crying_cat=1f63f cupid=1f498 curly_haired_man=1f468+200d+1f9b1
curly_haired_person=1f9d1+200d+1f9b1 curly_haired_woman=1f469+200d+1f9b1 curry=1f35b
curry_rice=1f35b dagger=1f5e1 dancers=1f46f dart=1f3af dash=1f4a8 dashing_away=1f4a8 date=1f4c5
de=1f1e9+1f1ea deaf_man=1f9cf+200d+2642 deaf_woman=1f9cf+200d+2640 desktop=1f5a5 detective=1f575
diamond_suit=2666 diamonds=2666 disappointed=1f61e disappointed_relieved=1f625 dividers=1f5c2
dizzy=1f4ab dna=1f9ec do_not_litter=1f6af dog2=1f415 dog=1f436 dollar=1f4b5 dolls=1f38e donkey=1facf
dove=1f54a down_arrow=2b07 drool=1f924 drum=1f941 e-mail=1f4e7 e_mail=1f4e7 ear_of_corn=1f33d
earth_africa=1f30d earth_americas=1f30e earth_asia=1f30f eggplant=1f346 eight=0038+20e3
eight_oclock=1f557 eight_thirty=1f563 eject=23cf eleven_oclock=1f55a eleven_thirty=1f566 email=2709
end=1f51a end_arrow=1f51a england=1f3f4+e0067+e0062+e0065+e006e+e0067+e007f
envelope_with_arrow=1f4e9 es=1f1ea+1f1f8 euro=1f4b6 euro_banknote=1f4b6 ewe=1f411 exclamation=2757
expecting_woman=1f930 exploding_head=1f92f expressionless=1f611
eye-in-speech-bubble=1f441+200d+1f5e8 eye_in_speech_bubble=1f441+200d+1f5e8
face_exhaling=1f62e+200d+1f4a8 face_in_clouds=1f636+200d+1f32b face_vomiting=1f92e
face_with_bags_under_eyes=1fae9 face_with_hand_over_mouth=1f92d face_with_head_bandage=1f915
face_with_raised_eyebrow=1f928 face_with_spiral_eyes=1f635+200d+1f4ab
face_with_symbols_on_mouth=1f92c face_with_symbols_over_mouth=1f92c facepalm=1f926 facepunch=1f44a
factory_worker=1f9d1+200d+1f3ed family_adult_adult_child=1f9d1+200d+1f9d1+200d+1f9d2
family_adult_adult_child_child=1f9d1+200d+1f9d1+200d+1f9d2+200d+1f9d2
family_adult_child=1f9d1+200d+1f9d2 family_adult_child_child=1f9d1+200d+1f9d2+200d+1f9d2
family_man_boy=1f468+200d+1f466 family_man_boy_boy=1f468+200d+1f466+200d+1f466
family_man_girl=1f468+200d+1f467 family_man_girl_boy=1f468+200d+1f467+200d+1f466
family_man_girl_girl=1f468+200d+1f467+200d+1f467 family_man_woman_boy=1f468+200d+1f469+200d+1f466
family_mmb=1f468+200d+1f468+200d+1f466 family_mmbb=1f468+200d+1f468+200d+1f466+200d+1f466
family_mmg=1f468+200d+1f468+200d+1f467 family_mmgb=1f468+200d+1f468+200d+1f467+200d+1f466
family_mmgg=1f468+200d+1f468+200d+1f467+200d+1f467
family_mwbb=1f468+200d+1f469+200d+1f466+200d+1f466 family_mwg=1f468+200d+1f469+200d+1f467
family_mwgb=1f468+200d+1f469+200d+1f467+200d+1f466
family_mwgg=1f468+200d+1f469+200d+1f467+200d+1f467 family_woman_boy=1f469+200d+1f466
family_woman_boy_boy=1f469+200d+1f466+200d+1f466 family_woman_girl=1f469+200d+1f467
family_woman_girl_boy=1f469+200d+1f467+200d+1f466 family_woman_girl_girl=1f469+200d+1f467+200d+1f467
family_wwb=1f469+200d+1f469+200d+1f466 family_wwbb=1f469+200d+1f469+200d+1f466+200d+1f466
family_wwg=1f469+200d+1f469+200d+1f467 family_wwgb=1f469+200d+1f469+200d+1f467+200d+1f466
family_wwgg=1f469+200d+1f469+200d+1f467+200d+1f467 farmer=1f9d1+200d+1f33e fast_forward=23e9
fax=1f4e0 fearful=1f628 feet=1f43e female-artist=1f469+200d+1f3a8 female-astronaut=1f469+200d+1f680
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
fencing=1f93a field_hockey=1f3d1 fingerprint=1fac6 fingers_crossed=1f91e
firefighter=1f9d1+200d+1f692 first_place=1f947 first_quarter_moon=1f313 fish_cake=1f365
fishing_pole=1f3a3 fist=270a five=0035+20e3 five_oclock=1f554 five_thirty=1f560
flag-england=1f3f4+e0067+e0062+e0065+e006e+e0067+e007f flag-sark=1f1e8+1f1f6
flag-scotland=1f3f4+e0067+e0062+e0073+e0063+e0074+e007f
flag-wales=1f3f4+e0067+e0062+e0077+e006c+e0073+e007f flag_ac=1f1e6+1f1e8 flag_ad=1f1e6+1f1e9
flag_ae=1f1e6+1f1ea flag_af=1f1e6+1f1eb flag_ag=1f1e6+1f1ec flag_ai=1f1e6+1f1ee flag_al=1f1e6+1f1f1
flag_am=1f1e6+1f1f2 flag_ao=1f1e6+1f1f4 flag_aq=1f1e6+1f1f6 flag_ar=1f1e6+1f1f7 flag_as=1f1e6+1f1f8
flag_at=1f1e6+1f1f9 flag_au=1f1e6+1f1fa flag_aw=1f1e6+1f1fc flag_ax=1f1e6+1f1fd flag_az=1f1e6+1f1ff
flag_ba=1f1e7+1f1e6 flag_bb=1f1e7+1f1e7 flag_bd=1f1e7+1f1e9 flag_be=1f1e7+1f1ea flag_bf=1f1e7+1f1eb
flag_bg=1f1e7+1f1ec flag_bh=1f1e7+1f1ed flag_bi=1f1e7+1f1ee flag_bj=1f1e7+1f1ef flag_bl=1f1e7+1f1f1
flag_black=1f3f4 flag_bm=1f1e7+1f1f2 flag_bn=1f1e7+1f1f3 flag_bo=1f1e7+1f1f4 flag_bq=1f1e7+1f1f6
flag_br=1f1e7+1f1f7 flag_bs=1f1e7+1f1f8 flag_bt=1f1e7+1f1f9 flag_bv=1f1e7+1f1fb flag_bw=1f1e7+1f1fc
flag_by=1f1e7+1f1fe flag_bz=1f1e7+1f1ff flag_ca=1f1e8+1f1e6 flag_cc=1f1e8+1f1e8 flag_cd=1f1e8+1f1e9
flag_cf=1f1e8+1f1eb flag_cg=1f1e8+1f1ec flag_ch=1f1e8+1f1ed flag_ci=1f1e8+1f1ee flag_ck=1f1e8+1f1f0
flag_cl=1f1e8+1f1f1 flag_cm=1f1e8+1f1f2 flag_cn=1f1e8+1f1f3 flag_co=1f1e8+1f1f4 flag_cp=1f1e8+1f1f5
flag_cr=1f1e8+1f1f7 flag_cu=1f1e8+1f1fa flag_cv=1f1e8+1f1fb flag_cw=1f1e8+1f1fc flag_cx=1f1e8+1f1fd
flag_cy=1f1e8+1f1fe flag_cz=1f1e8+1f1ff flag_de=1f1e9+1f1ea flag_dg=1f1e9+1f1ec flag_dj=1f1e9+1f1ef
flag_dk=1f1e9+1f1f0 flag_dm=1f1e9+1f1f2 flag_do=1f1e9+1f1f4 flag_dz=1f1e9+1f1ff flag_ea=1f1ea+1f1e6
flag_ec=1f1ea+1f1e8 flag_ee=1f1ea+1f1ea flag_eg=1f1ea+1f1ec flag_eh=1f1ea+1f1ed flag_er=1f1ea+1f1f7
flag_es=1f1ea+1f1f8 flag_et=1f1ea+1f1f9 flag_eu=1f1ea+1f1fa flag_fi=1f1eb+1f1ee flag_fj=1f1eb+1f1ef
flag_fk=1f1eb+1f1f0 flag_fm=1f1eb+1f1f2 flag_fo=1f1eb+1f1f4 flag_fr=1f1eb+1f1f7 flag_ga=1f1ec+1f1e6
flag_gb=1f1ec+1f1e7 flag_gd=1f1ec+1f1e9 flag_ge=1f1ec+1f1ea flag_gf=1f1ec+1f1eb flag_gg=1f1ec+1f1ec
flag_gh=1f1ec+1f1ed flag_gi=1f1ec+1f1ee flag_gl=1f1ec+1f1f1 flag_gm=1f1ec+1f1f2 flag_gn=1f1ec+1f1f3
flag_gp=1f1ec+1f1f5 flag_gq=1f1ec+1f1f6 flag_gr=1f1ec+1f1f7 flag_gs=1f1ec+1f1f8 flag_gt=1f1ec+1f1f9
flag_gu=1f1ec+1f1fa flag_gw=1f1ec+1f1fc flag_gy=1f1ec+1f1fe flag_hk=1f1ed+1f1f0 flag_hm=1f1ed+1f1f2
flag_hn=1f1ed+1f1f3 flag_hr=1f1ed+1f1f7 flag_ht=1f1ed+1f1f9 flag_hu=1f1ed+1f1fa flag_ic=1f1ee+1f1e8
flag_id=1f1ee+1f1e9 flag_ie=1f1ee+1f1ea flag_il=1f1ee+1f1f1 flag_im=1f1ee+1f1f2 flag_in=1f1ee+1f1f3
flag_io=1f1ee+1f1f4 flag_iq=1f1ee+1f1f6 flag_ir=1f1ee+1f1f7 flag_is=1f1ee+1f1f8 flag_it=1f1ee+1f1f9
flag_je=1f1ef+1f1ea flag_jm=1f1ef+1f1f2 flag_jo=1f1ef+1f1f4 flag_jp=1f1ef+1f1f5 flag_ke=1f1f0+1f1ea
flag_kg=1f1f0+1f1ec flag_kh=1f1f0+1f1ed flag_ki=1f1f0+1f1ee flag_km=1f1f0+1f1f2 flag_kn=1f1f0+1f1f3
flag_kp=1f1f0+1f1f5 flag_kr=1f1f0+1f1f7 flag_kw=1f1f0+1f1fc flag_ky=1f1f0+1f1fe flag_kz=1f1f0+1f1ff
flag_la=1f1f1+1f1e6 flag_lb=1f1f1+1f1e7 flag_lc=1f1f1+1f1e8 flag_li=1f1f1+1f1ee flag_lk=1f1f1+1f1f0
flag_lr=1f1f1+1f1f7 flag_ls=1f1f1+1f1f8 flag_lt=1f1f1+1f1f9 flag_lu=1f1f1+1f1fa flag_lv=1f1f1+1f1fb
flag_ly=1f1f1+1f1fe flag_ma=1f1f2+1f1e6 flag_mc=1f1f2+1f1e8 flag_md=1f1f2+1f1e9 flag_me=1f1f2+1f1ea
flag_mf=1f1f2+1f1eb flag_mg=1f1f2+1f1ec flag_mh=1f1f2+1f1ed flag_mk=1f1f2+1f1f0 flag_ml=1f1f2+1f1f1
flag_mm=1f1f2+1f1f2 flag_mn=1f1f2+1f1f3 flag_mo=1f1f2+1f1f4 flag_mp=1f1f2+1f1f5 flag_mq=1f1f2+1f1f6
flag_mr=1f1f2+1f1f7 flag_ms=1f1f2+1f1f8 flag_mt=1f1f2+1f1f9 flag_mu=1f1f2+1f1fa flag_mv=1f1f2+1f1fb
flag_mw=1f1f2+1f1fc flag_mx=1f1f2+1f1fd flag_my=1f1f2+1f1fe flag_mz=1f1f2+1f1ff flag_na=1f1f3+1f1e6
flag_nc=1f1f3+1f1e8 flag_ne=1f1f3+1f1ea flag_nf=1f1f3+1f1eb flag_ng=1f1f3+1f1ec flag_ni=1f1f3+1f1ee
flag_nl=1f1f3+1f1f1 flag_no=1f1f3+1f1f4 flag_np=1f1f3+1f1f5 flag_nr=1f1f3+1f1f7 flag_nu=1f1f3+1f1fa
flag_nz=1f1f3+1f1ff flag_om=1f1f4+1f1f2 flag_pa=1f1f5+1f1e6 flag_pe=1f1f5+1f1ea flag_pf=1f1f5+1f1eb
flag_pg=1f1f5+1f1ec flag_ph=1f1f5+1f1ed flag_pk=1f1f5+1f1f0 flag_pl=1f1f5+1f1f1 flag_pm=1f1f5+1f1f2
flag_pn=1f1f5+1f1f3 flag_pr=1f1f5+1f1f7 flag_ps=1f1f5+1f1f8 flag_pt=1f1f5+1f1f9 flag_pw=1f1f5+1f1fc
flag_py=1f1f5+1f1fe flag_qa=1f1f6+1f1e6 flag_re=1f1f7+1f1ea flag_ro=1f1f7+1f1f4 flag_rs=1f1f7+1f1f8
flag_ru=1f1f7+1f1fa flag_rw=1f1f7+1f1fc flag_sa=1f1f8+1f1e6 flag_sb=1f1f8+1f1e7 flag_sc=1f1f8+1f1e8
flag_sd=1f1f8+1f1e9 flag_se=1f1f8+1f1ea flag_sg=1f1f8+1f1ec flag_sh=1f1f8+1f1ed flag_si=1f1f8+1f1ee
flag_sj=1f1f8+1f1ef flag_sk=1f1f8+1f1f0 flag_sl=1f1f8+1f1f1 flag_sm=1f1f8+1f1f2 flag_sn=1f1f8+1f1f3
flag_so=1f1f8+1f1f4 flag_sr=1f1f8+1f1f7 flag_ss=1f1f8+1f1f8 flag_st=1f1f8+1f1f9 flag_sv=1f1f8+1f1fb
flag_sx=1f1f8+1f1fd flag_sy=1f1f8+1f1fe flag_sz=1f1f8+1f1ff flag_ta=1f1f9+1f1e6 flag_tc=1f1f9+1f1e8
flag_td=1f1f9+1f1e9 flag_tf=1f1f9+1f1eb flag_tg=1f1f9+1f1ec flag_th=1f1f9+1f1ed flag_tj=1f1f9+1f1ef
flag_tk=1f1f9+1f1f0 flag_tl=1f1f9+1f1f1 flag_tm=1f1f9+1f1f2 flag_tn=1f1f9+1f1f3 flag_to=1f1f9+1f1f4
flag_tr=1f1f9+1f1f7 flag_tt=1f1f9+1f1f9 flag_tv=1f1f9+1f1fb flag_tw=1f1f9+1f1fc flag_tz=1f1f9+1f1ff
flag_ua=1f1fa+1f1e6 flag_ug=1f1fa+1f1ec flag_um=1f1fa+1f1f2 flag_us=1f1fa+1f1f8 flag_uy=1f1fa+1f1fe
flag_uz=1f1fa+1f1ff flag_va=1f1fb+1f1e6 flag_vc=1f1fb+1f1e8 flag_ve=1f1fb+1f1ea flag_vg=1f1fb+1f1ec
flag_vi=1f1fb+1f1ee flag_vn=1f1fb+1f1f3 flag_vu=1f1fb+1f1fa flag_wf=1f1fc+1f1eb flag_white=1f3f3
flag_ws=1f1fc+1f1f8 flag_xk=1f1fd+1f1f0 flag_ye=1f1fe+1f1ea flag_yt=1f1fe+1f1f9 flag_za=1f1ff+1f1e6
flag_zm=1f1ff+1f1f2 flag_zw=1f1ff+1f1fc flags=1f38f flame=1f525 flan=1f36e flashlight=1f526
fleur_de_lis=269c flipper=1f42c flushed=1f633 flute=1fa88 folded_hands=1f64f folding_hand_fan=1faad
football=1f3c8 fork_knife_plate=1f37d fountain_pen=1f58b four=0034+20e3 four_oclock=1f553
four_thirty=1f55f fox=1f98a fr=1f1eb+1f1f7 frame_photo=1f5bc free=1f193 french_bread=1f956
fried_egg=1f373 fries=1f35f frog=1f438 frowning2=2639 frowning=1f626 frowning_face=2639
fuelpump=26fd full_moon=1f315 gay_pride_flag=1f3f3+200d+1f308 gb=1f1ec+1f1e7 gem=1f48e gift=1f381
gift_heart=1f49d ginger_root=1fada giraffe=1f992 glasses=1f453 goal=1f945 goblin=1f47a golf=26f3
goose=1fabf grandma=1f475 green_circle=1f7e2 green_square=1f7e9 grey_exclamation=2755
grey_heart=1fa76 grey_question=2754 grimacing=1f62c grin=1f601 grinning=1f600 grinning_cat=1f63a
guard=1f482 gun=1f52b hair_pick=1faae hammer_pick=2692 hamster=1f439 hand=270b hand_splayed=1f590
hand_with_index_and_middle_finger_crossed=1f91e hankey=1f4a9 harp=1fa89 hash=0023+20e3
hatched_chick=1f425 head_bandage=1f915 head_shaking_horizontally=1f642+200d+2194
head_shaking_vertically=1f642+200d+2195 headphones=1f3a7 health_worker=1f9d1+200d+2695
hear_no_evil=1f649 heart=2764 heart_exclamation=2763 heart_eyes=1f60d heart_eyes_cat=1f63b
heart_on_fire=2764+200d+1f525 heart_suit=2665 heartbeat=1f493 heartpulse=1f497 hearts=2665
heavy_exclamation_mark=2757 helmet_with_cross=26d1 high_brightness=1f506 high_heel=1f460
high_voltage=26a1 hockey=1f3d2 homes=1f3d8 horse=1f434 hot_face=1f975 hotdog=1f32d hotsprings=2668
hourglass_flowing_sand=23f3 house=1f3e0 house_abandoned=1f3da houses=1f3d8 hugging=1f917
hushed=1f62f hyacinth=1fabb ice_hockey=1f3d2 icecream=1f366 id=1f194 ideograph_advantage=1f250
indonesia=1f1ee+1f1e9 infinity=267e information=2139 innocent=1f607 input_numbers=1f522
input_symbols=1f523 interrobang=2049 iphone=1f4f1 island=1f3dd it=1f1ee+1f1f9 jack_o_lantern=1f383
japan=1f5fe jellyfish=1fabc jigsaw=1f9e9 joker=1f0cf joy=1f602 joy_cat=1f639 jp=1f1ef+1f1f5
judge=1f9d1+200d+2696 juggler=1f939 karate_uniform=1f94b kayak=1f6f6 key2=1f5dd
keycap_star=002a+20e3 khanda=1faaf kick_scooter=1f6f4 kiss=1f48b
kiss_man_man=1f468+200d+2764+200d+1f48b+200d+1f468 kiss_mm=1f468+200d+2764+200d+1f48b+200d+1f468
kiss_woman_man=1f469+200d+2764+200d+1f48b+200d+1f468 kiss_ww=1f469+200d+2764+200d+1f48b+200d+1f469
kissing=1f617 kissing_cat=1f63d kissing_closed_eyes=1f61a kissing_heart=1f618
kissing_smiling_eyes=1f619 kitchen_knife=1f52a kiwi=1f95d kiwi_fruit=1f95d knife=1f52a
knife_fork_plate=1f37d koko=1f201 kr=1f1f0+1f1f7 lacrosse=1f94d ladybug=1f41e lantern=1f3ee
last_quarter_moon=1f317 laughing=1f606 leafless_tree=1fabe leaves=1f343 left_arrow=2b05
left_facing_fist=1f91b left_fist=1f91b leftwards_pushing_hand=1faf7 levitate=1f574 liar=1f925
lifter=1f3cb light_blue_heart=1fa75 light_bulb=1f4a1 lightning=1f329 lightning_cloud=1f329
lime=1f34b+200d+1f7e9 link=1f517 lion=1f981 lips=1f444 locked=1f512 locomotive=1f682 loop=27bf
loud_sound=1f50a loudspeaker=1f4e2 love_you_gesture=1f91f low_brightness=1f505 m=24c2 mag=1f50d
mag_right=1f50e mahjong=1f004 mailbox=1f4eb mailbox_closed=1f4ea mailbox_with_mail=1f4ec
mailbox_with_no_mail=1f4ed male-artist=1f468+200d+1f3a8 male-astronaut=1f468+200d+1f680
male-construction-worker=1f477+200d+2642 male-cook=1f468+200d+1f373 male-detective=1f575+200d+2642
male-doctor=1f468+200d+2695 male-factory-worker=1f468+200d+1f3ed male-farmer=1f468+200d+1f33e
male-firefighter=1f468+200d+1f692 male-guard=1f482+200d+2642 male-judge=1f468+200d+2696
male-mechanic=1f468+200d+1f527 male-office-worker=1f468+200d+1f4bc male-pilot=1f468+200d+2708
male-police-officer=1f46e+200d+2642 male-scientist=1f468+200d+1f52c male-singer=1f468+200d+1f3a4
male-student=1f468+200d+1f393 male-teacher=1f468+200d+1f3eb male-technologist=1f468+200d+1f4bb
male_dancer=1f57a male_elf=1f9dd+200d+2642 male_fairy=1f9da+200d+2642 male_genie=1f9de+200d+2642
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
man-woman-girl=1f468+200d+1f469+200d+1f467 man-wrestling=1f93c+200d+2642 man_artist=1f468+200d+1f3a8
man_astronaut=1f468+200d+1f680 man_bald=1f468+200d+1f9b2 man_beard=1f9d4+200d+2642
man_biking=1f6b4+200d+2642 man_bouncing_ball=26f9+200d+2642 man_bowing=1f647+200d+2642
man_cartwheeling=1f938+200d+2642 man_climbing=1f9d7+200d+2642
man_construction_worker=1f477+200d+2642 man_cook=1f468+200d+1f373 man_curly_haired=1f468+200d+1f9b1
man_detective=1f575+200d+2642 man_elf=1f9dd+200d+2642 man_facepalming=1f926+200d+2642
man_factory_worker=1f468+200d+1f3ed man_fairy=1f9da+200d+2642 man_farmer=1f468+200d+1f33e
man_feeding_baby=1f468+200d+1f37c man_firefighter=1f468+200d+1f692 man_frowning=1f64d+200d+2642
man_genie=1f9de+200d+2642 man_gesturing_no=1f645+200d+2642 man_gesturing_ok=1f646+200d+2642
man_getting_face_massage=1f486+200d+2642 man_getting_haircut=1f487+200d+2642
man_golfing=1f3cc+200d+2642 man_guard=1f482+200d+2642 man_health_worker=1f468+200d+2695
man_in_lotus_position=1f9d8+200d+2642 man_in_manual_wheelchair=1f468+200d+1f9bd
man_in_manual_wheelchair_facing_right=1f468+200d+1f9bd+200d+27a1
man_in_motorized_wheelchair=1f468+200d+1f9bc
man_in_motorized_wheelchair_facing_right=1f468+200d+1f9bc+200d+27a1
man_in_steamy_room=1f9d6+200d+2642 man_in_tuxedo=1f935+200d+2642 man_judge=1f468+200d+2696
man_juggling=1f939+200d+2642 man_kneeling=1f9ce+200d+2642
man_kneeling_facing_right=1f9ce+200d+2642+200d+27a1 man_lifting_weights=1f3cb+200d+2642
man_mage=1f9d9+200d+2642 man_mechanic=1f468+200d+1f527 man_mountain_biking=1f6b5+200d+2642
man_office_worker=1f468+200d+1f4bc man_pilot=1f468+200d+2708 man_playing_handball=1f93e+200d+2642
man_playing_water_polo=1f93d+200d+2642 man_police_officer=1f46e+200d+2642
man_pouting=1f64e+200d+2642 man_raising_hand=1f64b+200d+2642 man_red_hair=1f468+200d+1f9b0
man_red_haired=1f468+200d+1f9b0 man_rowing_boat=1f6a3+200d+2642 man_running=1f3c3+200d+2642
man_running_facing_right=1f3c3+200d+2642+200d+27a1 man_scientist=1f468+200d+1f52c
man_shrugging=1f937+200d+2642 man_singer=1f468+200d+1f3a4 man_standing=1f9cd+200d+2642
man_student=1f468+200d+1f393 man_superhero=1f9b8+200d+2642 man_supervillain=1f9b9+200d+2642
man_surfing=1f3c4+200d+2642 man_swimming=1f3ca+200d+2642 man_teacher=1f468+200d+1f3eb
man_technologist=1f468+200d+1f4bb man_tipping_hand=1f481+200d+2642 man_vampire=1f9db+200d+2642
man_walking=1f6b6+200d+2642 man_walking_facing_right=1f6b6+200d+2642+200d+27a1
man_wearing_turban=1f473+200d+2642 man_white_haired=1f468+200d+1f9b3 man_with_beard=1f9d4+200d+2642
man_with_chinese_cap=1f472 man_with_probing_cane=1f468+200d+1f9af man_with_veil=1f470+200d+2642
man_with_white_cane_facing_right=1f468+200d+1f9af+200d+27a1 man_zombie=1f9df+200d+2642
mantlepiece_clock=1f570 map=1f5fa map_of_japan=1f5fe maracas=1fa87 mask=1f637 massage=1f486
mate=1f9c9 mechanic=1f9d1+200d+1f527 medal=1f396 medical_symbol=2695 mega=1f4e3 megaphone=1f4e3
men-with-bunny-ears-partying=1f46f+200d+2642 men_holding_hands=1f46c
men_with_bunny_ears_partying=1f46f+200d+2642 men_wrestling=1f93c+200d+2642
mending_heart=2764+200d+1fa79 menorah=1f54e mens=1f6b9 mens_room=1f6b9 mermaid=1f9dc+200d+2640
merman=1f9dc+200d+2642 metal=1f918 microphone2=1f399 middle_finger=1f595 milk=1f95b moai=1f5ff
money_mouth=1f911 money_mouth_face=1f911 moneybag=1f4b0 moon=1f314 moose=1face mortar_board=1f393
mostly_sunny=1f324 motorbike=1f6f5 motorboat=1f6e5 motorcycle=1f3cd mountain_snow=1f3d4 mouse2=1f401
mouse=1f42d mouse_three_button=1f5b1 mrs_claus=1f936 muscle=1f4aa musical_notes=1f3b6 mute=1f507
muted_speaker=1f507 mx_claus=1f9d1+200d+1f384 nail_care=1f485 nerd=1f913 new=1f195 new_moon=1f311
new_moon_face=1f31a newspaper2=1f5de next_track=23ed ng=1f196 nigeria=1f1f3+1f1ec nine=0039+20e3
nine_oclock=1f558 nine_thirty=1f564 no_bell=1f515 no_good=1f645 no_littering=1f6af no_mouth=1f636
no_smoking=1f6ad non-potable_water=1f6b1 notepad_spiral=1f5d2 notes=1f3b6 o2=1f17e o=2b55
ocean=1f30a office=1f3e2 office_worker=1f9d1+200d+1f4bc ogre=1f479 oil=1f6e2 ok=1f197 ok_hand=1f44c
ok_woman=1f646 old_man=1f474 old_woman=1f475 older_person=1f9d3 on=1f51b on_arrow=1f51b
oncoming_fist=1f44a one=0031+20e3 one_oclock=1f550 one_piece_swimsuit=1fa71 one_thirty=1f55c
open_hands=1f450 open_mouth=1f62e optical_disk=1f4bf orange_circle=1f7e0 orange_square=1f7e7
paella=1f958 paintbrush=1f58c panda=1f43c paperclips=1f587 park=1f3de parking=1f17f
partly_sunny=26c5 partly_sunny_rain=1f326 partying_face=1f973 pause_button=23f8 pea_pod=1fadb
peace=262e pen=1f58a pen_ballpoint=1f58a pen_fountain=1f58b pencil2=270f pencil=1f4dd pensive=1f614
people_holding_hands=1f9d1+200d+1f91d+200d+1f9d1 people_with_bunny_ears_partying=1f46f
people_wrestling=1f93c persevere=1f623 person=1f9d1 person_bald=1f9d1+200d+1f9b2 person_beard=1f9d4
person_biking=1f6b4 person_bouncing_ball=26f9 person_bowing=1f647 person_curly_hair=1f9d1+200d+1f9b1
person_facepalming=1f926 person_feeding_baby=1f9d1+200d+1f37c person_fencing=1f93a
person_gesturing_no=1f645 person_gesturing_ok=1f646 person_getting_haircut=1f487
person_getting_massage=1f486 person_golfing=1f3cc person_in_bed=1f6cc
person_in_manual_wheelchair=1f9d1+200d+1f9bd
person_in_manual_wheelchair_facing_right=1f9d1+200d+1f9bd+200d+27a1
person_in_motorized_wheelchair=1f9d1+200d+1f9bc
person_in_motorized_wheelchair_facing_right=1f9d1+200d+1f9bc+200d+27a1 person_in_tuxedo=1f935
person_juggling=1f939 person_kneeling=1f9ce person_kneeling_facing_right=1f9ce+200d+27a1
person_lifting_weights=1f3cb person_mountain_biking=1f6b5 person_playing_handball=1f93e
person_playing_water_polo=1f93d person_pouting=1f64e person_raising_hand=1f64b
person_red_hair=1f9d1+200d+1f9b0 person_rowing_boat=1f6a3 person_running=1f3c3
person_running_facing_right=1f3c3+200d+27a1 person_shrugging=1f937 person_standing=1f9cd
person_surfing=1f3c4 person_swimming=1f3ca person_tipping_hand=1f481 person_walking=1f6b6
person_walking_facing_right=1f6b6+200d+27a1 person_wearing_turban=1f473
person_white_hair=1f9d1+200d+1f9b3 person_with_probing_cane=1f9d1+200d+1f9af person_with_veil=1f470
person_with_white_cane_facing_right=1f9d1+200d+1f9af+200d+27a1 phoenix=1f426+200d+1f525 phone=260e
pig2=1f416 pig=1f437 pilot=1f9d1+200d+2708 ping_pong=1f3d3 pink_heart=1fa77
pirate_flag=1f3f4+200d+2620 pizza=1f355 play_pause=23ef pleading_face=1f97a point_down=1f447
point_left=1f448 point_right=1f449 point_up=261d point_up_2=1f446 polar_bear=1f43b+200d+2744
poo=1f4a9 poop=1f4a9 post_office=1f3e3 potable_water=1f6b0 pound=1f4b7 pouting_cat=1f63e pray=1f64f
previous_track=23ee prohibited=1f6ab projector=1f4fd pudding=1f36e punch=1f44a purple_circle=1f7e3
purple_square=1f7ea put_litter_in_its_place=1f6ae puzzle_piece=1f9e9 question=2753
question_mark=2753 rabbit2=1f407 rabbit=1f430 race_car=1f3ce racehorse=1f40e radioactive=2622
rage=1f621 railroad_track=1f6e4 rain_cloud=1f327 rainbow-flag=1f3f3+200d+1f308
rainbow_flag=1f3f3+200d+1f308 raised_hands=1f64c raising_hand=1f64b raising_hands=1f64c ramen=1f35c
record_button=23fa recycle=267b red_car=1f697 red_circle=1f534 red_envelope=1f9e7
red_haired_man=1f468+200d+1f9b0 red_haired_person=1f9d1+200d+1f9b0 red_haired_woman=1f469+200d+1f9b0
red_heart=2764 red_square=1f7e5 registered=00ae relaxed=263a relieved=1f60c repeat=1f501
repeat_one=1f502 rewind=23ea rhino=1f98f rice=1f35a rice_scene=1f391 right_arrow=27a1
right_facing_fist=1f91c right_fist=1f91c rightwards_pushing_hand=1faf8 robot=1f916 rofl=1f923
rolled_up_newspaper=1f5de rolling_eyes=1f644 root_vegetable=1fadc rotating_light=1f6a8
ru=1f1f7+1f1fa running=1f3c3 running_shirt=1f3bd running_shoe=1f45f sa=1f202 sake=1f376 salad=1f957
salt=1f9c2 sandal=1f461 santa=1f385 santa_claus=1f385 satellite_orbital=1f6f0 satisfied=1f606
saudi=1f1f8+1f1e6 saudiarabia=1f1f8+1f1e6 scientist=1f9d1+200d+1f52c scissors=2702 scorpio=264f
scotland=1f3f4+e0067+e0062+e0073+e0063+e0074+e007f scream=1f631 scream_cat=1f640 second_place=1f948
secret=3299 see_no_evil=1f648 service_dog=1f415+200d+1f9ba seven=0037+20e3 seven_oclock=1f556
seven_thirty=1f562 shaking_face=1fae8 shaking_hands=1f91d sheaf_of_rice=1f33e shell=1f41a
shelled_peanut=1f95c shirt=1f455 shit=1f4a9 shoe=1f45e shopping_cart=1f6d2 shovel=1fa8f
shushing_face=1f92b sick=1f922 signal_strength=1f4f6 singer=1f9d1+200d+1f3a4 six=0036+20e3
six_oclock=1f555 six_pointed_star=1f52f six_thirty=1f561 skeleton=1f480 ski=1f3bf skin-tone-2=1f3fb
skin-tone-3=1f3fc skin-tone-4=1f3fd skin-tone-5=1f3fe skin-tone-6=1f3ff skis=1f3bf
skull_crossbones=2620 sleeping=1f634 sleepy=1f62a slight_frown=1f641 slight_smile=1f642
small_red_triangle=1f53a small_red_triangle_down=1f53b smile=1f604 smile_cat=1f638 smiley=1f603
smiley_cat=1f63a smiling_face=263a smiling_face_with_3_hearts=1f970 smiling_imp=1f608 smirk=1f60f
smirk_cat=1f63c smoking=1f6ac sneeze=1f927 snow_cloud=1f328 snowman2=2603 soap=1f9fc sob=1f62d
soccer=26bd soon=1f51c soon_arrow=1f51c sos=1f198 sound=1f509 space_invader=1f47e spade_suit=2660
spades=2660 sparkler=1f387 speak_no_evil=1f64a speaking_head=1f5e3 speech_left=1f5e8 splatter=1fadf
spock-hand=1f596 spy=1f575 squeeze_bottle=1f9f4 star-struck=1f929 star2=1f31f star=2b50
star_struck=1f929 stars=1f320 stew=1f372 stop_button=23f9 stop_sign=1f6d1 stuck_out_tongue=1f61b
stuck_out_tongue_closed_eyes=1f61d stuck_out_tongue_winking_eye=1f61c student=1f9d1+200d+1f393
stuffed_pita=1f959 sun=2600 sun_behind_cloud=1f325 sun_behind_rain_cloud=1f326 sun_small_cloud=1f324
sunglasses=1f60e sunny=2600 sunset=1f307 sweat=1f613 sweat_drops=1f4a6 sweat_smile=1f605
sweet_potato=1f360 symbols=1f523 t_rex=1f996 t_shirt=1f455 table_tennis=1f3d3 tada=1f389 tea=1f375
teacher=1f9d1+200d+1f3eb technologist=1f9d1+200d+1f4bb telephone=260e ten_oclock=1f559
ten_thirty=1f565 tennis=1f3be the_horns=1f918 thermometer_face=1f912 thinking=1f914
third_place=1f949 thread=1f9f5 three=0033+20e3 three_oclock=1f552 three_thirty=1f55e thumbdown=1f44e
thumbs_down=1f44e thumbs_up=1f44d thumbsdown=1f44e thumbsup=1f44d thumbup=1f44d
thunder_cloud_rain=26c8 tickets=1f39f tiger2=1f405 tiger=1f42f timer=23f2 tm=2122 tools=1f6e0
top=1f51d top_arrow=1f51d tophat=1f3a9 tornado=1f32a tornado_cloud=1f32a track_next=23ed
track_previous=23ee trade_mark=2122 traffic_light=1f6a5 train2=1f686 train=1f68b
transgender_flag=1f3f3+200d+26a7 transgender_symbol=26a7 trident=1f531 triumph=1f624 truck=1f69a
tshirt=1f455 turkmenistan=1f1f9+1f1f2 tuvalu=1f1f9+1f1fb tv=1f4fa twelve_oclock=1f55b
twelve_thirty=1f567 two=0032+20e3 two_oclock=1f551 two_thirty=1f55d u5272=1f239 u5408=1f234
u55b6=1f23a u6307=1f22f u6708=1f237 u6709=1f236 u6e80=1f235 u7121=1f21a u7533=1f238 u7981=1f232
u7a7a=1f233 uk=1f1ec+1f1e7 umbrella2=2602 unamused=1f612 underage=1f51e unicorn=1f984
united_nations=1f1fa+1f1f3 unlock=1f513 unlocked=1f513 up=1f199 up_arrow=2b06 up_left_arrow=2196
upside_down=1f643 upside_down_face=1f643 urn=26b1 us=1f1fa+1f1f8 v=270c vhs=1f4fc vs=1f19a
vulcan=1f596 vulcan_salute=1f596 wales=1f3f4+e0067+e0062+e0077+e006c+e0073+e007f walking=1f6b6
waning_crescent_moon=1f318 waning_gibbous_moon=1f316 warning=26a0 wave=1f44b waving_hand=1f44b
waxing_crescent_moon=1f312 waxing_gibbous_moon=1f314 wc=1f6be weary=1f629 weary_cat=1f640
whale2=1f40b whale=1f433 wheelchair=267f whisky=1f943 white_check_mark=2705 white_circle=26aa
white_flag=1f3f3 white_haired_man=1f468+200d+1f9b3 white_haired_person=1f9d1+200d+1f9b3
white_haired_woman=1f469+200d+1f9b3 white_sun_cloud=1f325 white_sun_rain_cloud=1f326
white_sun_small_cloud=1f324 wilted_rose=1f940 wind_face=1f32c wing=1fabd wink=1f609 wireless=1f6dc
wolf=1f43a woman-biking=1f6b4+200d+2640 woman-bouncing-ball=26f9+200d+2640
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
woman_and_man_holding_hands=1f46b woman_artist=1f469+200d+1f3a8 woman_astronaut=1f469+200d+1f680
woman_bald=1f469+200d+1f9b2 woman_beard=1f9d4+200d+2640 woman_biking=1f6b4+200d+2640
woman_bouncing_ball=26f9+200d+2640 woman_bowing=1f647+200d+2640 woman_cartwheeling=1f938+200d+2640
woman_climbing=1f9d7+200d+2640 woman_construction_worker=1f477+200d+2640 woman_cook=1f469+200d+1f373
woman_curly_haired=1f469+200d+1f9b1 woman_dancing=1f483 woman_detective=1f575+200d+2640
woman_elf=1f9dd+200d+2640 woman_facepalming=1f926+200d+2640 woman_factory_worker=1f469+200d+1f3ed
woman_fairy=1f9da+200d+2640 woman_farmer=1f469+200d+1f33e woman_feeding_baby=1f469+200d+1f37c
woman_firefighter=1f469+200d+1f692 woman_frowning=1f64d+200d+2640 woman_genie=1f9de+200d+2640
woman_gesturing_no=1f645+200d+2640 woman_gesturing_ok=1f646+200d+2640
woman_getting_face_massage=1f486+200d+2640 woman_getting_haircut=1f487+200d+2640
woman_golfing=1f3cc+200d+2640 woman_guard=1f482+200d+2640 woman_health_worker=1f469+200d+2695
woman_in_lotus_position=1f9d8+200d+2640 woman_in_manual_wheelchair=1f469+200d+1f9bd
woman_in_manual_wheelchair_facing_right=1f469+200d+1f9bd+200d+27a1
woman_in_motorized_wheelchair=1f469+200d+1f9bc
woman_in_motorized_wheelchair_facing_right=1f469+200d+1f9bc+200d+27a1
woman_in_steamy_room=1f9d6+200d+2640 woman_in_tuxedo=1f935+200d+2640 woman_judge=1f469+200d+2696
woman_juggling=1f939+200d+2640 woman_kneeling=1f9ce+200d+2640
woman_kneeling_facing_right=1f9ce+200d+2640+200d+27a1 woman_lifting_weights=1f3cb+200d+2640
woman_mage=1f9d9+200d+2640 woman_mechanic=1f469+200d+1f527 woman_mountain_biking=1f6b5+200d+2640
woman_office_worker=1f469+200d+1f4bc woman_pilot=1f469+200d+2708
woman_playing_handball=1f93e+200d+2640 woman_playing_water_polo=1f93d+200d+2640
woman_police_officer=1f46e+200d+2640 woman_pouting=1f64e+200d+2640
woman_raising_hand=1f64b+200d+2640 woman_red_haired=1f469+200d+1f9b0
woman_rowing_boat=1f6a3+200d+2640 woman_running=1f3c3+200d+2640
woman_running_facing_right=1f3c3+200d+2640+200d+27a1 woman_scientist=1f469+200d+1f52c
woman_shrugging=1f937+200d+2640 woman_singer=1f469+200d+1f3a4 woman_standing=1f9cd+200d+2640
woman_student=1f469+200d+1f393 woman_superhero=1f9b8+200d+2640 woman_supervillain=1f9b9+200d+2640
woman_surfing=1f3c4+200d+2640 woman_swimming=1f3ca+200d+2640 woman_teacher=1f469+200d+1f3eb
woman_technologist=1f469+200d+1f4bb woman_tipping_hand=1f481+200d+2640 woman_vampire=1f9db+200d+2640
woman_walking=1f6b6+200d+2640 woman_walking_facing_right=1f6b6+200d+2640+200d+27a1
woman_wearing_turban=1f473+200d+2640 woman_white_haired=1f469+200d+1f9b3
woman_with_beard=1f9d4+200d+2640 woman_with_headscarf=1f9d5 woman_with_probing_cane=1f469+200d+1f9af
woman_with_veil=1f470+200d+2640 woman_with_white_cane_facing_right=1f469+200d+1f9af+200d+27a1
woman_zombie=1f9df+200d+2640 womans_boot=1f462 womans_flat_shoe=1f97f
women-with-bunny-ears-partying=1f46f+200d+2640 women_holding_hands=1f46d
women_with_bunny_ears_partying=1f46f+200d+2640 women_wrestling=1f93c+200d+2640 womens=1f6ba
womens_room=1f6ba woozy_face=1f974 worried=1f61f worship_symbol=1f6d0 wrapped_gift=1f381
wrestling=1f93c x=274c x_ray=1fa7b yarn=1f9f6 yellow_circle=1f7e1 yellow_square=1f7e8 yen=1f4b4
yen_banknote=1f4b4 yo_yo=1fa80 yum=1f60b zany_face=1f92a zap=26a1 zebra=1f993 zero=0030+20e3
zipper_mouth=1f910 zipper_mouth_face=1f910 zzz=1f4a4
"""
