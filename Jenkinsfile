// The work is in .ci/run, .ci/release, .ci/publish and deploy/canary, which do the same by hand;
// deploy/canary/README.md says what the variables are.
pipeline {
    agent {
        docker {
            image 'golang:1.26-trixie'
            args '--user root --privileged' // tests make networks of their own
        }
    }
    options {
        disableConcurrentBuilds()
        timeout(time: 10, unit: 'HOURS') // the nightly run takes hours
    }
    triggers {
        cron(env.BRANCH_NAME == 'main' ? 'H 2 * * *' : '')
    }
    stages {
        stage('Check') {
            when { not { anyOf { buildingTag(); triggeredBy 'TimerTrigger' } } }
            steps {
                sh '.ci/run scan'
                sh '.ci/run'
            }
        }
        stage('Full') { // before a release, and nightly with the long forms
            when { anyOf { buildingTag(); triggeredBy 'TimerTrigger' } }
            steps {
                sh '.ci/run scan'
                sh ".ci/run ${env.TAG_NAME ? '--full' : '--long'}"
            }
        }
        stage('Release') {
            when { buildingTag() }
            environment {
                SIGNING_KEY = credentials('signing-key')
                REGISTRY = credentials('registry')
            }
            steps {
                sh 'BUILDER="$BUILD_URL" make release VERSION="$TAG_NAME"'
                sh 'REGISTRY_USER="$REGISTRY_USR" REGISTRY_PASSWORD="$REGISTRY_PSW" .ci/publish "$TAG_NAME" "$IMAGE"'
                archiveArtifacts 'dist/*'
            }
        }
        stage('Deploy') {
            when { expression { env.TAG_NAME && env.REGIONS } }
            steps {
                lock('production') { // other tags are other jobs
                    sh 'VERSION="$TAG_NAME" go run ./deploy/canary $REGIONS'
                }
            }
        }
    }
}
